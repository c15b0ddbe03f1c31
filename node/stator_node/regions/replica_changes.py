"""UpdateTable's changes of replicas, and what clients' other changes mean for a global table.

Only a replica's own Region decides that it leaves. Another one asks it to, with the message
{"leave": {"table", "key", "from", "keeps"}}.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from stator_core.errors import ValidationException
from stator_core.regions import membership, settings
from stator_core.regions.agreement import Agreement, State
from stator_core.regions.settings import Settings
from stator_core.requests.tables.replica_updates import (
    GUARD,
    ONLY_ONE,
    ReplicaUpdate,
    check_at_rest,
    exists_already,
    key_by_specification,
    protected,
)
from stator_core.tables.description import description
from stator_core.tables.encryption import wanted_name
from stator_core.tables.status import not_found, replicas_in_use
from stator_node.doors import Caller, ScalingCaller
from stator_node.regions import joining
from stator_node.regions.parts import Members, Parts, bad_answer, new_key
from stator_node.regions.strong_changes import StrongChanges
from stator_node.tables.life import Change

logger = logging.getLogger(__name__)


class ReplicaChanges:
    def __init__(self, parts: Parts, strong: StrongChanges) -> None:
        self._strong = strong
        self._parts = parts
        self._held: set[str] = set()

    @contextmanager
    def holding(self, name: str) -> Iterator[None]:
        """One change of a table's replicas at a time, so two Regions cannot delete each other."""
        if name in self._held:
            raise replicas_in_use()
        self._held.add(name)
        try:
            yield
        finally:
            self._held.remove(name)

    async def update(self, name: str, asked: ReplicaUpdate) -> Members:
        parts, table = self._parts, self._parts.table(name)
        if table.is_witness:
            raise not_found(name)
        asked.check(table, parts.region, parts.endpoints)
        if parts.life.rules.names_replica_keys:
            asked.check_keys_named(table)
        with self.holding(name):
            if asked.consistency == "STRONG":
                await self._strong.create(name, asked)
            elif asked.kind == "Delete" and table.strong:
                await self._strong.end(name, asked)
            elif asked.kind == "Create":
                await self._create(name, asked)
            elif asked.kind in ("Delete", "Disassociate"):
                await self.remove(name, next(iter(asked.regions)), keeps=asked.kind != "Delete")
            else:
                agreement = parts.agreement(table)
                if asked.kind == GUARD:
                    is_unguarded = not asked.is_guarded
                    agreement.put(f"unguarded:{agreement.own}", is_unguarded, parts.clock.now())
                self.override(agreement, asked.regions)
                parts.save(table, agreement)
        table = parts.tables.get(name, table)
        shown = description(table, parts.life.statistics(table))
        if asked.kind != GUARD:
            shown["TableStatus"] = "UPDATING"
        return {"TableDescription": shown}

    def override(self, agreement: Agreement, by_region: dict[str, Settings]) -> None:
        now = self._parts.clock.now()
        for region, overrides in by_region.items():
            member = agreement.in_region(region)
            assert member is not None
            settings.override(agreement, member.key, overrides, now)
            agreement.put(f"updating:{member.key}", new_key(), now)

    async def _create(self, name: str, asked: ReplicaUpdate) -> None:
        parts, ((region, overrides),) = self._parts, asked.regions.items()
        there = await joining.look_at(parts, region, name)
        table = parts.table(name)
        asked.check(table, parts.region, parts.endpoints)
        agreement = parts.agreement(table)
        if there or agreement.in_region(region):
            raise exists_already(name)
        member = joining.invite(parts, agreement, region, None)
        settings.override(agreement, member.key, overrides, parts.clock.now())
        parts.save(table, agreement)

    async def remove(self, name: str, region: str, *, keeps: bool) -> None:
        """`keeps`: its table stays, as a plain one."""
        parts = self._parts
        agreement = Agreement.of(parts.table(name))
        if agreement is None or (member := agreement.in_region(region)) is None:
            return
        if not keeps:
            membership.check_no_source(agreement, member.key, parts.clock.now())
        if region != parts.region:
            asked = {"table": name, "key": member.key, "from": agreement.own, "keeps": keeps}
            if (await parts.ask(region, {"leave": asked})).get("leaves") != member.key:
                raise bad_answer(region)
        if agreement := Agreement.of(parts.tables.get(name)):
            agreement.move(member.key, State.LEAVING if keeps else State.DELETING)
            parts.save(parts.tables[name], agreement)

    async def hear_leave(self, region: str, asked: Members) -> Members:
        parts, name = self._parts, asked["table"]
        agreement = Agreement.of(parts.tables.get(name))
        sender = agreement.in_region(region) if agreement else None
        known = (agreement.own, sender.key) if agreement and sender else None
        if known != (asked["key"], asked["from"]):
            raise ValidationException(
                f"Region {parts.region} does not have that replica. If it is lost, give it up."
            )
        with self.holding(name):
            if asked["keeps"] is not False:
                await self.remove(name, parts.region, keeps=True)
                return {"leaves": asked["key"]}
            check_at_rest(parts.tables[name])
            if parts.tables[name].deletion_protection:
                raise protected(name, parts.region)
            await parts.request("DeleteTable", {"TableName": name})
        return {"leaves": asked["key"]}

    def amended(self, change: Change, caller: Caller) -> Change:
        """A deletion waits for the peers, and a changed setting is everybody's."""
        parts, before, after = self._parts, change.before, change.after
        agreement, now = Agreement.of(before), parts.clock.now()
        if before is None or agreement is None:
            return change
        if after.status == "DELETING" and before.strong:
            if agreement.me.state is not State.DELETING:
                raise ValidationException(ONLY_ONE)
        elif after.status == "DELETING":
            membership.check_no_source(agreement, agreement.own, now)
            if before.shown_status != "ACTIVE":
                raise replicas_in_use()
            agreement.move(agreement.own, State.DELETING)
            after = before
        elif caller is not parts.caller:
            if wanted_name(before) != wanted_name(after):
                if parts.life.rules.names_replica_keys:
                    raise key_by_specification()
                logger.warning("table %s gets another key in this Region alone", before.name)
            both = settings.settings_of(before), settings.settings_of(after)
            settings.note(agreement, *both, now, scaled=isinstance(caller, ScalingCaller))
        parts.wake()
        return replace(change, after=parts.described(after, agreement))
