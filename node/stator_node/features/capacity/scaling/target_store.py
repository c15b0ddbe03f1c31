"""Stores scalable targets and activities, and syncs them with a global table's other Regions.

    scaling/target/TABLE/INDEX/DIRECTION     scaling/activity/NUMBER

Invariants: a target and the activities that changed it are one write; a replica's new setting is in
its agreement before it is here, so after a crash `follow` brings it.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import takewhile

from stator_core.errors import LimitExceededException
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.capacity.scaling import replicas, settings, targets
from stator_core.features.capacity.scaling.settings import Setting
from stator_core.features.capacity.scaling.targets import Activity, Given, Key, Target
from stator_core.json_types import Members
from stator_core.limits import SCALING_TARGETS_MAX
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.tables.description import DAY_SECONDS
from stator_core.model.tables.table import Table
from stator_node import machine
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.capacity.scaling.time_zones import zone
from stator_node.interfaces import Clock, ItemStore

ACTIVITY_SECONDS = 42 * DAY_SECONDS
ACTIVITIES_MAX = 10_000


class TargetStore:
    """The stored scalable targets. Every method that changes them may raise StorageFailed."""

    def __init__(
        self, store: ItemStore, catalog: Catalog, lifecycle: TableLifecycle, clock: Clock
    ) -> None:
        self.catalog, self.life, self.clock = catalog, lifecycle, clock
        self.by_table: dict[str, dict[Key, Target]] = {}
        self.counts: Counter[tuple[Key, str]] = Counter()  # activities by status, since the start
        self.changed: set[str] = set()  # tables, until the scaler has seen it
        self.news = asyncio.Event()
        self.on_released: Callable[[str], None] = lambda _: None  # a table has lost a target
        self._records = Records(store, "scaling", lifecycle.storage_failed)
        self._activities: dict[int, Activity] = {}  # oldest first
        for name, record in self._records.items():
            kind, _, number = name.partition("/")
            if kind == "target":
                target = targets.target_of(record)
                self.by_table.setdefault(target.key.table, {})[target.key] = target
            elif kind == "activity":
                self._activities[int(number)] = targets.activity_of(record)

    def given(self) -> Given:
        return Given(self.clock.now(), lambda: str(machine.new_uuid()), zone)

    def target(self, key: Key) -> Target | None:
        return self.by_table.get(key.table, {}).get(key)

    def targets(self) -> Iterator[Target]:
        return (each for of_table in self.by_table.values() for each in of_table.values())

    def resources(self, name: str) -> Iterator[Resource]:
        """Return the target of this ARN or `Key.text`, as policies see it."""
        found = (each for each in self.targets() if name in (each.key.text, each.arn))
        return (Resource(each.arn, each.tags) for each in found)

    def activities(self) -> Iterator[tuple[int, Activity]]:
        since = self.clock.now() - ACTIVITY_SECONDS
        return ((number, it) for number, it in self._activities.items() if it.ended > since)

    def keep(self, key: Key, target: Target | None, activities: Sequence[Activity] = ()) -> None:
        """Store a target, or remove it for None. Raises LimitExceededException for one too many."""
        before = self.target(key)
        if target and not before and sum(map(len, self.by_table.values())) >= SCALING_TARGETS_MAX:
            raise LimitExceededException(
                f"There can be at most {SCALING_TARGETS_MAX} scalable targets"
            )
        if _setting(before) != _setting(target):
            if agreement := replicas.agreement_of(self.catalog.visible(key.table)):
                replicas.say(agreement, key, agreement.own, _setting(target), self.clock.now())
                self.agree(key.table, agreement)
        self._write(key, target, activities)

    def archived(self) -> dict[str, Members]:
        """Return the targets to archive, as if a client had just registered them."""
        anew = dict.fromkeys(("scaled_in", "scaled_out", "under_way", "wished"))
        stored = (each for each in self._records.items() if each[0].startswith("target/"))
        return {name: record | anew | {"is_owed": True} for name, record in stored}

    def restore(self, archived: Mapping[str, Members]) -> None:
        for target in map(targets.target_of, archived.values()):
            if self.target(target.key) is None:
                self.keep(target.key, target)

    def agree(self, name: str, agreement: Agreement) -> None:
        """Save a table's agreement. Nothing may have been awaited since it was read."""
        table = self.catalog.tables[name]
        if (after := replicas.with_agreement(table, agreement)) != table:
            self.life.save(after)

    def follow(self, name: str) -> None:
        """Make a replica's targets what its Regions say, and tell them of those that they lack."""
        table = self.catalog.visible(name)
        if table is None or (agreement := replicas.agreement_of(table)) is None:
            return
        keys, now = list(replicas.keys_of(table)), self.clock.now()
        for key in keys:
            target = self.target(key)
            if not replicas.is_said(agreement, key):
                setting = _setting(target) or replicas.inherited(agreement, key)
                since = min(target.created, now) if target else now
                replicas.say(agreement, key, agreement.own, setting, since)
            elif target is not None and target.wished is not None and key.direction == "read":
                replicas.say(agreement, key, agreement.own, _setting(target), now)
        self.agree(name, agreement)
        for key in keys:
            setting = replicas.said(agreement, key, agreement.own)
            if setting != _setting(self.target(key)):
                self._write(key, self.as_set(key, table, setting), ())

    def as_set(self, key: Key, table: Table, setting: Setting | None) -> Target | None:
        """Return what the target would be with this setting."""
        if setting is None:
            return None
        return settings.with_setting(self.target(key), key, table, setting, self.given())

    def _write(self, key: Key, target: Target | None, activities: Sequence[Activity]) -> None:
        before = self.target(key)
        if before == target and not activities:
            return
        added = dict(enumerate(activities, next(reversed(self._activities), 0) + 1))
        old = self._old(len(added)) if added else []
        records: dict[str, Members | None] = {_activity_name(each): None for each in old}
        records |= {_activity_name(number): targets.to_json(it) for number, it in added.items()}
        name = f"target/{key.table}/{key.index}/{key.direction}"
        records[name] = targets.to_json(target) if target else None
        self._records.save(records)
        for number in old:
            del self._activities[number]
        self._activities |= added
        self.counts.update((key, each.status) for each in activities)
        self.changed.add(key.table)
        self.news.set()
        if target is not None:
            self.by_table.setdefault(key.table, {})[key] = target
        elif before is not None:
            del self.by_table[key.table][key]
            if not self.by_table[key.table]:
                del self.by_table[key.table]
            for status in ("Successful", "Failed"):
                del self.counts[key, status]
            self.on_released(key.table)

    def _old(self, coming: int) -> list[int]:
        """Return the numbers of the activities to drop when `coming` new ones are added."""
        since = self.clock.now() - ACTIVITY_SECONDS
        excess = len(self._activities) + coming - ACTIVITIES_MAX
        found = enumerate(self._activities.items())
        old = takewhile(lambda each: each[0] < excess or each[1][1].ended <= since, found)
        return [number for _, (number, _) in old]


def _setting(target: Target | None) -> Setting | None:
    return settings.setting_of(target) if target else None


def _activity_name(number: int) -> str:
    return f"activity/{number:016}"
