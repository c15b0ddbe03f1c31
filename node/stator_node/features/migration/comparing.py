"""Runs a comparison in steps, so that the stream can be followed between them.

It scans the source and looks each item up at the target, then scans the target's keys. Only if the
keys differ does it scan those again, to ask the source about the few that may be extra.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from functools import partial
from typing import Final

from stator_core.features.migration import comparison
from stator_core.features.migration.changes import Changes, Key, key_of
from stator_core.features.migration.comparison import Finding, KeySums, Suspect, Tally
from stator_core.features.migration.progress import Part
from stator_core.limits import BATCH_GET_KEYS_MAX
from stator_core.model.values.item import Item
from stator_node.features.migration import tables
from stator_node.features.migration.items import Reader, Writer, slices

SUSPECTS_MAX: Final = 20_000  # Then scanning waits for their second look.


class Comparison:
    """One comparison of all items. With `repairer`, what differs is written as the source has it.

    With `only_adds`, that is done only if the target lacks items and nothing else differs. Any
    other difference may be the write of a client that has moved to the target too early.
    What is not repaired counts after `patience` more steps, because the stream may be late.
    """

    def __init__(
        self,
        source: Reader,
        target: Reader,
        pool: Executor,
        segments: int,
        repairer: Writer | None = None,
        *,
        only_adds: bool = False,
        patience: int = 0,
    ) -> None:
        self.tally = Tally()
        self._source, self._target = source, target
        self._pool = pool
        self._repairer, self._only_adds = repairer, only_adds
        self._patience, self._steps = patience, 0
        self._expiry = tables.expiry_attribute(source.endpoint, source.name)
        self._scans: list[tuple[Reader, Callable[[list[Item]], None]]] = [
            (source, self._look_up),
            (target, self._add_keys),
            (target, self._find_extra),
        ]
        self._parts = [Part()] * segments
        self._sums = KeySums()
        self._suspects: dict[Key, Suspect] = {}
        self._lock = threading.Lock()

    @property
    def is_waiting(self) -> bool:
        """Whether scanning has ended or paused, and waits for the second look at suspects."""
        return not self._scans or len(self._suspects) >= SUSPECTS_MAX

    def step(self, seconds: float, settled_until: float) -> None:
        """Look at the due suspects again, and then scan for about `seconds`.

        Changes that the source had at `settled_until` must be at the target by now.
        """
        self._steps += 1
        may_repair = self._may_repair()
        is_patient = not may_repair and not self.tally.differences
        due = [
            key
            for key, each in self._suspects.items()
            if each.seen_at <= settled_until
            and not (is_patient and each.awaited_until > self._steps)
        ]
        look_again = partial(self._look_again, may_repair, is_patient)
        list(self._pool.map(look_again, slices(due, BATCH_GET_KEYS_MAX)))
        deadline = time.monotonic() + seconds
        while not self.is_waiting and time.monotonic() < deadline:
            list(self._pool.map(partial(self._scan, deadline), range(len(self._parts))))
            if all(each.is_done for each in self._parts):
                self._parts = [Part()] * len(self._parts)
                del self._scans[0]
                if len(self._scans) == 1 and self._sums.are_equal():
                    self._scans.clear()
        self.tally.awaited = sum(each.awaited_until > 0 for each in self._suspects.values())
        self.tally.is_complete = not self._scans and not self._suspects

    def clear(self, keys: list[Key]) -> None:
        """Clear the suspects that the stream has just written whole: they were only late."""
        with self._lock:
            self.tally.changed += sum(self._suspects.pop(key, None) is not None for key in keys)

    def _may_repair(self) -> bool:
        if self._repairer is None or not self._only_adds:
            return self._repairer is not None
        are_missing = all(each.finding is Finding.MISSING for each in self._suspects.values())
        return are_missing and not self._scans and not self.tally.differences

    def _scan(self, deadline: float, segment: int) -> None:
        (reader, take), parts = self._scans[0], self._parts
        while not parts[segment].is_done and not self.is_waiting and time.monotonic() < deadline:
            reader.endpoint.stop.sleep(0)
            items, parts[segment] = reader.page(
                parts[segment], segment, len(parts), keys_only=reader is self._target
            )
            take(items)

    def _look_up(self, items: list[Item]) -> None:
        at_source: Changes = {key_of(item, self._source.key_names): item for item in items}
        self._suspect(at_source)
        with self._lock:
            self._sums.add(at_source)
            self.tally.items += len(items)

    def _add_keys(self, items: list[Item]) -> None:
        with self._lock:
            self._sums.add(key_of(item, self._source.key_names) for item in items)

    def _find_extra(self, items: list[Item]) -> None:
        keys = (key_of(item, self._source.key_names) for item in items)
        for some in slices(list(filter(self._sums.may_be_on_one_side, keys)), BATCH_GET_KEYS_MAX):
            self._suspect({key: None for key, item in self._source.get(some).items() if not item})

    def _suspect(self, at_source: Changes) -> None:
        now = self._source.endpoint.now()
        for key, copy in self._target.get(list(at_source)).items():
            if found := comparison.finding(at_source[key], copy, self._expiry, now):
                self._suspects[key] = Suspect(comparison.digest(at_source[key]), now, found)

    def _look_again(self, may_repair: bool, is_patient: bool, keys: Sequence[Key]) -> None:
        at_target, at_source = self._target.get(keys), self._source.get(keys)
        now = self._source.endpoint.now()
        repairs: Changes = {}
        with self._lock:
            for key in keys:
                suspect = self._suspects.pop(key)
                found = comparison.finding(at_source[key], at_target[key], self._expiry, now)
                if found is None:
                    continue
                if comparison.digest(at_source[key]) != suspect.digest:
                    self.tally.changed += 1
                elif may_repair and not suspect.is_repaired and found is suspect.finding:
                    repairs[key] = at_source[key]
                    self._suspects[key] = suspect._replace(is_repaired=True, awaited_until=0)
                    self.tally.repaired += 1
                elif may_repair and not suspect.is_repaired:
                    self._suspects[key] = suspect._replace(finding=found)
                elif is_patient and self._patience and not suspect.awaited_until:
                    until = self._steps + self._patience
                    self._suspects[key] = suspect._replace(finding=found, awaited_until=until)
                else:
                    self.tally.add(key, found)
        if self._repairer is not None:
            self._repairer.apply(repairs)
