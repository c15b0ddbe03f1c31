"""Shares a budget among the nodes that spend it: adaptive capacity.

The promise: all nodes together get about the units that one process would, wherever the load falls,
and no request waits for a central count. It holds because:

- The supervisor's `Ledger` has the true balance of each budget in use. In each round every node
  reports what it has spent (`Holdings.claims`), and is given a part of the balance and of the rate.
- The parts follow demand, and add up to one. A node deducts what it has spent since its claim
  (`Bucket.share`), so those units are not spent twice.
- Units belong to nodes and not to leaders, so an election neither refills nor empties a bucket.

What would break it: giving each node the whole balance, which a table would then get once per node.
That is accepted while the supervisor is unavailable: a node without shares for two seconds takes
all of every budget, and the excess is never paid back. See docs/capacity/design.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from math import inf
from typing import Final, NamedTuple

from stator_core.engine.throttling.allowance import Allowance
from stator_core.engine.throttling.bucket import Bucket
from stator_core.engine.throttling.meter import BucketName

ROUND_SECONDS: Final = 0.25
IDLE_ROUND_SECONDS: Final = 1.0  # while no budget needs shares, and none is enforced
UNSUPERVISED_SECONDS: Final = 2.0
EVEN_PART: Final = 0.1  # is divided evenly: a new leader needs units before it shows a demand
DEMAND_KEPT: Final = 0.5  # from round to round
# Spending over a longer time than this is not booked, since it cannot be set against one round.
CLAIM_SECONDS_MAX: Final = 2.0
REFILL_SECONDS: Final = 0.02  # A node claims nothing for spending what it earns in this time.
FIRST_SECONDS: Final = 0.1  # of units, for a node that has just started


class Claim(NamedTuple):
    """A node's use of a budget since the last round, with the budget's allowance.

    `unpaid` is demand that is not deducted from the balance, usually refused requests. After a long
    gap between rounds all demand is unpaid, and `saved_at_most` bounds the balance instead.
    """

    units: float
    saved_max: float
    spent: float
    unpaid: float
    saved_at_most: float | None = None


class Share(NamedTuple):
    part: float
    saved: float  # of the whole budget


class Holdings:
    """The buckets of one process. A budget without a share is full, and divided evenly."""

    def __init__(self, now: float, nodes: int | None = None) -> None:
        """`nodes` is the best known number of nodes that share, or None outside a cluster."""
        self.buckets: dict[BucketName, Bucket] = {}
        self.shares: Mapping[BucketName, Share] = {}
        self.is_unsupervised = False
        self._nodes = nodes or 1
        self._is_told = nodes is None
        self._asked_at = self._told_at = self._supervised_at = now

    def bucket(self, name: BucketName, allowance: Allowance, now: float) -> Bucket:
        """Return the bucket of this name, made or updated to have this allowance."""
        bucket = self.buckets.get(name)
        if bucket is None:
            untold = FIRST_SECONDS * allowance.units  # It may have spent all before its restart.
            part, saved = self.shares.get(name, (1 / self._nodes, inf if self._is_told else untold))
            part = 1.0 if self.is_unsupervised else part
            bucket = self.buckets[name] = Bucket(allowance, part, saved, self._told_at)
        elif bucket.allowance != allowance:
            bucket.allow(allowance, now)
        return bucket

    def check_supervision(self, now: float) -> float:
        """Take all of every budget if no shares have come. Return the seconds to the next check."""
        left = self._supervised_at + UNSUPERVISED_SECONDS - now
        if left > 0:
            return max(left, ROUND_SECONDS)
        for bucket in self.buckets.values():
            if not self.is_unsupervised:
                bucket.take_whole(now)
            # The next supervisor must hear of the latest demand, not of all since the last one.
            bucket.spent *= DEMAND_KEPT
            bucket.refused = int(bucket.refused * DEMAND_KEPT)
        self.is_unsupervised = True
        return ROUND_SECONDS

    def claims(self, now: float, *, is_new_ledger: bool) -> dict[BucketName, Claim]:
        """Return the claims for budgets used since the last call, or that a new ledger needs."""
        is_late = is_new_ledger or self.is_unsupervised or now - self._asked_at > CLAIM_SECONDS_MAX
        self._asked_at, claims = now, {}
        for name, bucket in self.buckets.items():
            is_used = bucket.spent or bucket.refused
            if is_late and (is_used or name in self.shares or bucket.level_at(now) < bucket.top):
                saved = max(0.0, bucket.level_at(now)) / bucket.part if self._is_told else None
                demand = bucket.spent + bucket.refused
                claims[name] = Claim(*bucket.allowance[:2], 0.0, demand, saved)
            elif not is_used:
                continue
            elif bucket.refused or name in self.shares or not _is_refilled(bucket, now):
                claims[name] = Claim(*bucket.allowance[:2], bucket.spent, bucket.refused)
            bucket.spent, bucket.refused = 0.0, 0
        if not claims and self.rests_among is not None:  # An idle node gets no answer.
            self._supervised_at = now
        return claims

    @property
    def rests_among(self) -> int | None:
        """The number of nodes among which all budgets are split evenly. None if it needs shares."""
        return self._nodes if self._follows_shares and not self.shares else None

    def take(self, shares: Mapping[BucketName, Share], nodes: int, now: float) -> None:
        """Apply the shares with which the supervisor has answered the last claims."""
        is_same = self._follows_shares and nodes == self._nodes
        for name in (self.shares.keys() | shares.keys()) if is_same else self.buckets:
            if (bucket := self.buckets.get(name)) is not None:
                bucket.share(*shares.get(name, (1 / nodes, inf)), now)
        self.shares, self._nodes, self._is_told = shares, nodes, True
        self._told_at, self._supervised_at, self.is_unsupervised = now, now, False

    @property
    def _follows_shares(self) -> bool:
        return self._is_told and not self.is_unsupervised


def _is_refilled(bucket: Bucket, now: float) -> bool:
    """Return whether so little was spent that the node's even part makes up for it at once."""
    return max(bucket.spent, bucket.top - bucket.level_at(now)) <= bucket.rate * REFILL_SECONDS


@dataclass(slots=True)
class _Balance:
    units: float
    saved_max: float
    saved: float
    at: float
    demands: dict[str, float] = field(default_factory=dict)  # by node

    def grow(self, now: float) -> None:
        self.saved = min(self.saved_max, self.saved + (now - self.at) * self.units)
        self.at = now


class Ledger:
    """The balances of all budgets that are not full."""

    def __init__(self) -> None:
        self._balances: dict[BucketName, _Balance] = {}

    def book(self, claims: Mapping[str, Mapping[BucketName, Claim]], now: float) -> None:
        """Deduct a round's claims, given by node, from the balances, and update the demands."""
        for name, balance in tuple(self._balances.items()):
            balance.grow(now)
            balance.demands = {node: DEMAND_KEPT * was for node, was in balance.demands.items()}
            if balance.saved >= balance.saved_max and not any(name in of for of in claims.values()):
                del self._balances[name]
        for node, own in claims.items():
            for name, claim in own.items():
                full = _Balance(claim.units, claim.saved_max, claim.saved_max, now)
                balance = self._balances.setdefault(name, full)
                if claim.units > balance.units:  # As in `Bucket.allow`.
                    balance.saved = max(balance.saved, claim.units)
                balance.units, balance.saved_max = claim.units, claim.saved_max
                if claim.saved_at_most is not None:  # What was known of this node is too old.
                    balance.saved = min(balance.saved, claim.saved_at_most)
                    balance.demands.pop(node, None)
                balance.saved = min(balance.saved, claim.saved_max) - claim.spent
                balance.demands[node] = balance.demands.get(node, 0.0) + claim.spent + claim.unpaid

    def shares(
        self, spenders: Callable[[int], Collection[str]]
    ) -> dict[str, dict[BucketName, Share]]:
        """Return each node's shares. `spenders` gives the nodes that hold a table or index."""
        shares: dict[str, dict[BucketName, Share]] = {}
        for name, balance in tuple(self._balances.items()):
            nodes = spenders(name[0])
            if not nodes:
                del self._balances[name]
            total = sum(balance.demands.get(node, 0.0) for node in nodes)
            for node in nodes:
                even = 1 / len(nodes)
                by_demand = balance.demands.get(node, 0.0) / total if total else even
                part = EVEN_PART * even + (1 - EVEN_PART) * by_demand
                shares.setdefault(node, {})[name] = Share(part, balance.saved)
        return shares
