"""A budget: the reads or the writes of one table or global index in one process, and their counts.

Partitions here are not DynamoDB's, and one process has none. So DynamoDB's limit per partition
applies to each partition key, which is where DynamoDB ends up once it has split around a hot key.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from math import inf

from stator_core.engine.throttling.allowance import KEY_CEILINGS, Limit, counts_for_account
from stator_core.engine.throttling.bucket import Bucket
from stator_core.model.keys.key_format import PREFIX_BYTES
from stator_core.model.samples import Point

# Names the partition of an index entry's stored key, or is empty if its hash has only one.
PartOf = Callable[[bytes], bytes]


class Budget:
    """A `key` here is a stored key, or at least its table and hash. For a Scan it is empty."""

    __slots__ = (
        "_account", "_by_key", "_ceiling", "_least", "_most", "_number", "_second_ends", "_told",
        "_too_hot", "account", "bucket", "consumed", "index", "is_write", "part_of",
        "refusals",
    )  # fmt: skip

    def __init__(self, index: str | None, is_write: bool, bucket: Bucket, account: Bucket) -> None:
        self.index = index
        self.is_write = is_write
        self.bucket = bucket
        self._account = account
        self.part_of: PartOf | None = None  # of a global index in a cluster
        self._ceiling = KEY_CEILINGS[is_write]
        self._by_key: dict[bytes, float] = {}  # units in this second
        self._too_hot: set[bytes] = set()
        self._second_ends = -inf
        self.consumed = self._told = 0.0
        self._number, self._least, self._most = 0, inf, 0.0
        self.refusals: Counter[Limit] = Counter()
        self.allowed_anew()

    def allowed_anew(self) -> None:
        """Decide again whether the account's quota applies, after the allowance has changed."""
        counts = counts_for_account(self.bucket.allowance, self.is_write)
        self.account = self._account if counts else None

    def short_of(self, key: bytes, now: float) -> Limit | None:
        """Return the limit that throttles a request now, or None. A refusal is counted."""
        account, bucket = self.account, self.bucket
        if account is not None and account.level <= 0 and account.level_at(now) <= 0:
            account.refused += 1
            return Limit.QUOTA
        if bucket.level <= 0 and bucket.level_at(now) <= 0:
            bucket.refused += 1
            return bucket.allowance.limit
        if self._too_hot:
            self.forget_keys(now)
            if self._limited_as(key) in self._too_hot:
                return Limit.KEY_RANGE
        return None

    def spend(self, key: bytes, units: float, now: float) -> None:
        self.bucket.spend(units, now)
        if self.account is not None:
            self.account.spend(units, now)
        if key:
            if now >= self._second_ends:
                self.forget_keys(now)
            prefix, by_key = self._limited_as(key), self._by_key
            by_key[prefix] = total = by_key.get(prefix, 0.0) + units
            if total >= self._ceiling:
                self._too_hot.add(prefix)

    def _limited_as(self, key: bytes) -> bytes:
        """Return the name of the ceiling that limits a key.

        A partition key has one ceiling in each partition that has some of its entries.
        """
        if self.part_of is None:
            return key[:PREFIX_BYTES]
        return key[:PREFIX_BYTES] + self.part_of(key)

    def count(self, units: float) -> None:
        """Count a request's units for metrics, whether or not they were taken from the bucket."""
        self.consumed += units
        self._number += 1
        if units < self._least:
            self._least = units
        if units > self._most:
            self._most = units

    def news(self, now: float) -> Point | None:
        """Return what was consumed since the last call, or None. Unused keys are forgotten."""
        if self._by_key:
            self.forget_keys(now)
        if not self._number:
            return None
        point = Point(self._number, self.consumed - self._told, self._least, self._most)
        self._told, self._number, self._least, self._most = self.consumed, 0, inf, 0.0
        return point

    def forget_keys(self, now: float) -> None:
        """Begin a new second if one is due. A key still owes what it took beyond its ceiling."""
        if now < self._second_ends:
            return
        paid = self._ceiling * (now - self._second_ends + 1)
        owed = {key: self._by_key[key] - paid for key in self._too_hot}
        self._by_key = {key: units for key, units in owed.items() if units > 0}
        self._too_hot = {key for key, units in self._by_key.items() if units >= self._ceiling}
        self._second_ends = now + 1


class VectorBudget(Budget):
    """Counts the bytes written to a vector index, which take no units and have no limit."""

    __slots__ = ()

    def short_of(self, key: bytes, now: float) -> Limit | None:
        return None

    def spend(self, key: bytes, units: float, now: float) -> None:
        pass
