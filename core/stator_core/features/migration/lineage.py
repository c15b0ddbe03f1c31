"""Decides which shards of the source's stream are read now, and which ones follow them.

A key's changes lie in one line of shards, so a shard is read only after its parent has ended. The
progress stores only the *current* shards: those being read, and those that have ended and whose
children are not listed yet. Their ancestors have been read, and a listing tells who those are. So
the progress grows with the table's partitions, and not with the age of the migration.

A listing is no snapshot. It comes in pages, and may show a child before its parent's end, before
its sibling, or before the parent itself. It may also lack a new shard that an earlier one showed,
which would hide that shard's ancestors. The progress therefore names the last shards that ended.
It also names the parents that were passed over as trimmed, in case one of them is only late.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from stator_core.features.migration import shards
from stator_core.features.migration.shards import Shard

ENDED_MAX: Final = 2000
LATE_SECONDS: Final = 3600  # A parent that stays unlisted for so long has been trimmed.

Listed = Mapping[str, Any]  # one of DescribeStream's `Shards`


class Lineage:
    """The shards' family tree.

    It changes the three collections of the progress in place, while another thread may save them.
    """

    def __init__(
        self,
        current: dict[str, Shard],
        ended: list[str],
        passed_over: dict[str, float],
        since: float,
    ) -> None:
        self.listed_at: float | None = None  # when the last whole listing began
        self.starts = 1  # how often reading has begun at the copy's time
        self._current, self._ended, self._since = current, ended, since
        self._done = set(ended)
        self._parents: dict[str, str | None] = {}  # of every listed shard
        self._children: dict[str, set[str]] = {}
        self._closed: set[str] = set()
        self._passed_over = passed_over

    def is_listed(self, name: str) -> bool:
        return name in self._parents

    def is_closed(self, name: str) -> bool:
        """Return whether a shard is closed.

        Only reading such a shard to its end moves its time on.
        """
        return name in self._closed

    def behind(self, goal: float) -> list[str]:
        """Return the shards that are not read up to `goal`, the one furthest behind first."""
        current = self._current
        names = (n for n, each in current.items() if not each.has_ended and each.read_until < goal)
        return sorted(names, key=lambda name: current[name].read_until)

    def without_children(self) -> list[str]:
        return [name for name, each in self._current.items() if each.has_ended]

    def take_listing(
        self, listing: Iterable[Listed], began_at: float, *, is_before_copy: bool = False
    ) -> None:
        """Take all pages of a listing.

        `is_before_copy` says that no item has been read yet. The copy will then have every change
        of the shards that are closed already, so they are not read at all.
        """
        self._parents, self._children = {}, {}
        self._closed &= self._current.keys()
        self._note(listing)
        self._start_over_if_parent_was_late(began_at)
        self.listed_at, is_first = began_at, not self._current
        if is_before_copy and is_first:
            self._pass_over(self._orphans(), began_at)
            self._skip_closed()
        self._find_done()
        gone = [name for name in self.without_children() if not self.is_listed(name)]
        gone = [name for name in gone if self._current[name].is_old and name not in self._children]
        if is_first or gone:
            orphans = self._orphans()
            self._pass_over(orphans, began_at)
            self._adopt(orphans)
            self._retire(gone if len(gone) < len(self._current) else [])  # Its time must be kept.
        self._adopt(n for n, parent in self._parents.items() if self._has_been_read(parent))
        self.go_on_to_children()

    def take_children(self, children: Iterable[Listed]) -> None:
        """Take the answers to DescribeStream's filter CHILD_SHARDS."""
        self._note(children)
        self.go_on_to_children()

    def go_on_to_children(self) -> None:
        """Replace each shard that has ended by its listed children, which go on from its time."""
        parents = [name for name in self.without_children() if name in self._children]
        for name in parents:
            self._adopt(sorted(self._children[name]), self._current[name])
        self._retire(parents)

    def _note(self, listing: Iterable[Listed]) -> None:
        for each in listing:
            name, parent = each["ShardId"], each.get("ParentShardId") or None
            self._parents[name] = parent
            if "EndingSequenceNumber" in each.get("SequenceNumberRange", ()):
                self._close(name)
            if parent is not None:
                self._children.setdefault(parent, set()).add(name)
                self._close(parent)  # Its own entry may show its end much later.

    def _close(self, name: str) -> None:
        """Take back the time that empty pages gave the shard since it was last listed as open."""
        shard = self._current.get(name)
        if shard and not shard.has_ended and name not in self._closed and self.listed_at:
            self._current[name] = replace(shard, read_until=min(shard.read_until, self.listed_at))
        self._closed.add(name)

    def _start_over_if_parent_was_late(self, now: float) -> None:
        """Start over if a parent that was passed over is listed after all.

        Its child was read too early. Reading the stream again puts the changes in order.
        """
        passed = self._passed_over
        if any(map(self.is_listed, passed)):
            for each in (self._ended, self._current, self._done, passed):
                each.clear()
            self.starts += 1
        for name in [name for name, at in passed.items() if now - at > LATE_SECONDS]:
            del passed[name]

    def _skip_closed(self) -> None:
        self._ended += [name for name in self._parents if name in self._children][-ENDED_MAX:]
        self._current |= {
            name: Shard(self._since, has_ended=self.is_closed(name))
            for name in self._parents
            if name not in self._children
        }

    def _find_done(self) -> None:
        still_named = (n for n in self._done if n in self._parents or n in self._children)
        self._done = {*self._ended, *still_named}
        for name in (*self._current, *self._done):
            parent = self._parents.get(name)
            while parent is not None and parent not in self._done:
                self._done.add(parent)
                parent = self._parents.get(parent)

    def _has_been_read(self, parent: str | None) -> bool:
        return parent is None or (parent in self._done and parent not in self._current)

    def _is_new(self, name: str) -> bool:
        return name not in self._current and name not in self._done

    def _orphans(self) -> list[str]:
        """Return the new shards whose parent is unknown, as it was trimmed or is listed late."""
        return [
            name
            for name, parent in self._parents.items()
            if parent and self._is_new(name) and self._is_new(parent) and not self.is_listed(parent)
        ]

    def _pass_over(self, orphans: list[str], now: float) -> None:
        self._passed_over |= {parent: now for name in orphans if (parent := self._parents[name])}

    def _adopt(self, names: Iterable[str], parent: Shard | None = None) -> None:
        start = parent or Shard(shards.read_until(self._current, self._since))
        self._current |= {
            name: Shard(start.read_until, self.is_closed(name), start.is_skipping)
            for name in names
            if self._is_new(name)
        }

    def _retire(self, names: list[str]) -> None:
        self._done.update(names)
        self._ended[:] = [*self._ended, *names][-ENDED_MAX:]
        for name in names:
            del self._current[name]
