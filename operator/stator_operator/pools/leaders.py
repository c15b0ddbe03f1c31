"""Finds the supervisor that leads a pool, and notices when another takes over or problems change.

In: the addresses of a pool's supervisor pods, from `observe.py`. Out: the leader's. Only a leader
listens, so the last one that was found counts until another answers; of two that answer, the one
with the greater epoch. Kubernetes is not asked: a pod on a lost machine looks well for a while.
Invariant: a request to a supervisor ends as soon as another is known to lead.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from stator_core.json_types import Members
from stator_operator.kubernetes.kinds import PoolName
from stator_operator.pools.supervisor_client import (
    ANSWER_SECONDS_MAX,
    SupervisorAddress,
    SupervisorAway,
    SupervisorClient,
    SupervisorRefused,
    is_unborn,
)

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.5
PROBE_SECONDS_MAX = 2.0
SECOND_ANSWER_SECONDS_MAX = 0.5  # after the first answer
PROBLEMS_SECONDS = 3.0
UNKNOWN_EPOCH = -1
UNBORN_EPOCH = 0  # Before a birth all supervisors listen, and any of them will do.

Answer = tuple[int, str]  # epoch, host


class LeaderChanged(SupervisorAway):
    """Another supervisor leads, and can be asked at once."""


@dataclass(slots=True)
class _Known:
    """A pool's supervisors by host. `changed` is set when `leader` is not the leader any more."""

    addresses: dict[str, SupervisorAddress] = field(default_factory=dict)
    leader: str | None = None
    epoch: int = UNKNOWN_EPOCH
    changed: asyncio.Event = field(default_factory=asyncio.Event)
    problems: frozenset[tuple[str, str]] = frozenset()  # pod and cause


class Leaders:
    """Asks supervisors through `client`.

    `on_change` is told the pool that has another leader, or other problems.
    """

    def __init__(
        self, client: SupervisorClient, on_change: Callable[[str, str], None] = lambda *_: None
    ) -> None:
        self._client = client
        self._on_change = on_change
        self._pools: dict[PoolName, _Known] = {}

    async def find(
        self, pool: PoolName, addresses: Sequence[SupervisorAddress]
    ) -> SupervisorAddress | None:
        """Return which of the pool's supervisors to ask, or None if none leads."""
        known = self._pools.setdefault(pool, _Known())
        known.addresses = {each.host: each for each in addresses}
        if known.leader not in known.addresses:
            if len(addresses) == 1:
                self._note(pool, (UNKNOWN_EPOCH, addresses[0].host))
            elif answer := await self._greatest(addresses):
                self._note(pool, answer)
        return known.addresses.get(known.leader or "")

    async def follow(self, namespace: str, name: str) -> float:
        """Look whether another supervisor has taken over.

        Return the seconds until the next look.
        """
        known = self._pools.get((namespace, name), _Known())
        others = [each for host, each in known.addresses.items() if host != known.leader]
        if answer := await self._greatest(others):
            leader = known.addresses.get(known.leader or "")
            if leader is not None and answer[0] <= known.epoch:
                answer = max(answer, await self._probe(leader) or answer)
            self._note((namespace, name), answer)
        return LOOK_SECONDS

    async def follow_problems(self, namespace: str, name: str) -> float:
        """Look whether a problem has begun or ended, which no object of Kubernetes shows."""
        known = self._pools.get((namespace, name), _Known())
        if (leader := known.addresses.get(known.leader or "")) is None:
            return PROBLEMS_SECONDS
        try:
            told = await self.ask(leader, "GET", "/v1/problems", seconds=PROBE_SECONDS_MAX)
        except SupervisorAway, SupervisorRefused:
            return PROBLEMS_SECONDS
        problems = frozenset((each["pod"], each["cause"]) for each in told["problems"])
        if problems != known.problems:
            known.problems = problems
            self._on_change(namespace, name)
        return PROBLEMS_SECONDS

    def leads(self, address: SupervisorAddress) -> bool:
        """Return whether no other leader has been found since this one."""
        known = self._pools.get(address.pool)
        return known is None or known.leader == address.host

    def forget(self, pool: PoolName) -> None:
        self._pools.pop(pool, None)

    async def ask(
        self,
        address: SupervisorAddress,
        method: str,
        path: str,
        members: Members | None = None,
        *,
        seconds: float = ANSWER_SECONDS_MAX,
    ) -> Members:
        """Ask a supervisor. Raises SupervisorRefused, and SupervisorAway or its LeaderChanged."""
        if self.leads(address):
            known = self._pools.get(address.pool, _Known())
            asking = asyncio.ensure_future(
                self._client.ask(address, method, path, members, seconds=seconds)
            )
            changed = asyncio.ensure_future(known.changed.wait())
            try:
                await asyncio.wait((asking, changed), return_when=asyncio.FIRST_COMPLETED)
                if asking.done():
                    return asking.result()
            finally:
                await _cancel(asking, changed)
        raise LeaderChanged(f"{method} {path} of {address.name}: another supervisor leads")

    def _note(self, pool: PoolName, answer: Answer) -> None:
        epoch, leader = answer
        known = self._pools.get(pool)
        if known is None or leader not in known.addresses:
            return  # It has gone meanwhile.
        known.epoch = epoch
        if leader == known.leader:
            return
        logger.info("pool %s/%s: asking the supervisor at %s", *pool, leader)
        known.changed.set()
        known.leader, known.changed = leader, asyncio.Event()
        self._on_change(*pool)

    async def _greatest(self, addresses: Sequence[SupervisorAddress]) -> Answer | None:
        """Return the answer with the greatest epoch. A silent supervisor is hardly waited for."""
        probes = [asyncio.ensure_future(self._probe(each)) for each in addresses]
        try:
            for probe in asyncio.as_completed(probes):
                if await probe is not None:
                    await asyncio.wait(probes, timeout=SECOND_ANSWER_SECONDS_MAX)
                    break
            answers = [answer for each in probes if each.done() and (answer := each.result())]
            return max(answers, default=None)
        finally:
            await _cancel(*probes)

    async def _probe(self, address: SupervisorAddress) -> Answer | None:
        try:
            facts = await self._client.ask(address, "GET", "/v1/pool", seconds=PROBE_SECONDS_MAX)
        except (SupervisorAway, SupervisorRefused) as error:
            if is_unborn(error):
                return UNBORN_EPOCH, address.host
            logger.debug("%s does not lead: %s", address.host, error)
            return None
        return facts["control"]["epoch"], address.host


async def _cancel(*tasks: asyncio.Task[object]) -> None:
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
