"""What a cache holds: its entries, and the reads and writes under way that may become entries.

Such a *fill* is noted before its request leaves. A change of its key or group outdates it, so a
late answer cannot bring back what a change has dropped. Reads that fill go to leaders, which
makes them at least as new as every change that was told before.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Final

from stator_core.features.cache.entries import Entries, Entry, groups_of
from stator_core.features.cache.item_answers import payload_in
from stator_core.features.cache.leases import Lease
from stator_core.features.cache.messages import NO_DIGEST, digest_of
from stator_core.features.cache.rules import CacheRules
from stator_core.model.tables.table import Table

SHARE_SECONDS: Final = 1.0  # An older read is not shared: it could be too far behind.


@dataclass(slots=True, eq=False)
class Fill:
    """A read or write under way. Without `leases` its answer is shared, but not kept.

    `group` is None for an item.
    """

    key: bytes
    group: bytes | None
    table: Table
    leases: tuple[Lease, ...] | None
    began: float
    is_write: bool = False
    digest: bytes | None = None  # of the latest change of a write's item


class Contents:
    def __init__(self, rules: CacheRules) -> None:
        self.rules = rules
        self.entries = Entries(rules.bytes_max)
        self._fills: dict[bytes, Fill] = {}  # those that are not outdated
        self._groups: dict[bytes, set[Fill]] = {}

    @property
    def is_empty(self) -> bool:
        return not self._fills and not self.entries

    def hit(self, key: bytes, now: float) -> Entry | None:
        """Return the entry if it may be served now. The caller must still compare its table."""
        entry = self.entries.get(key)
        if entry is None or entry.expires <= now:
            return None
        for lease in entry.leases:
            if lease.until <= now:
                return None
            lease.used_at = now
        self.entries.touch(key)
        return entry

    def shared(self, key: bytes, table: Table, now: float) -> Fill | None:
        """Return a read under way whose answer another request for this key may share."""
        fill = self._fills.get(key)
        if fill is None or fill.is_write or fill.table is not table:
            return None
        return fill if now - fill.began < SHARE_SECONDS else None

    def begin(self, fill: Fill) -> None:
        """Note a fill before its request is sent. It outdates any other fill of its key."""
        self._outdate(fill.key)
        self._fills[fill.key] = fill
        if fill.group and self.rules.is_fresh:
            self._groups.setdefault(fill.group, set()).add(fill)

    def end(self, fill: Fill, answer: bytes | None, now: float) -> Entry | None:
        """Keep and return the answer as an entry, unless it is outdated or has no leases.

        `answer` is None if the request failed or does not show the item. A write drops the item's
        old entry in any case, since it may have happened.
        """
        is_current = self._fills.get(fill.key) is fill
        if fill.is_write:
            self.changed(fill.key, NO_DIGEST)
        else:
            self.abandon(fill)
        if not is_current or answer is None or fill.leases is None:
            return None
        # The last change that we heard of is not this write's, and may be a later one.
        if fill.digest is not None and fill.digest != digest_of(payload_in(answer)):
            return None
        entry = Entry(answer)
        entry.key, entry.table, entry.leases = fill.key, fill.table, fill.leases
        entry.group = (fill.group or b"") if self.rules.is_fresh else b""
        is_item = fill.group is None
        seconds = self.rules.item_ttl_seconds if is_item else self.rules.query_ttl_seconds
        entry.expires = now + (seconds or math.inf)
        self.entries.put(entry)
        return entry

    def abandon(self, fill: Fill) -> None:
        """Forget a fill and leave the entries alone, as for a write that was refused."""
        if self._fills.get(fill.key) is fill:
            self._outdate(fill.key)

    def changed(self, key: bytes, digest: bytes) -> None:
        """Drop the entries and fills that a write to this item or index entry outdates.

        An entry with the same digest stays, so that a write through the cache keeps its own entry.
        """
        entries = self.entries
        if (entry := entries.get(key)) is not None and digest_of(payload_in(entry)) != digest:
            entries.drop(key)
        if (fill := self._fills.get(key)) is not None:
            if fill.is_write and digest != NO_DIGEST:
                fill.digest = digest
            else:
                self._outdate(key)
        for group in groups_of(key):
            entries.drop_group(group)
            for each in self._groups.pop(group, ()):
                del self._fills[each.key]

    def clear(self) -> None:
        self.entries.clear()
        self._fills.clear()
        self._groups.clear()

    def _outdate(self, key: bytes) -> None:
        fill = self._fills.pop(key, None)
        if fill is not None and fill.group and (others := self._groups.get(fill.group)):
            others.remove(fill)
            if not others:
                del self._groups[fill.group]
