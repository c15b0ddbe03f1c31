"""Adds and removes replicas for UpdateTable, and applies other table changes to a global table.

Only a replica's own Region decides that it leaves. Another one asks it to, with the message
{"leave": {"table", "key", "from", "keeps"}}.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from stator_core.errors import InternalServerError, ServiceUnavailable, ValidationException
from stator_core.features.global_tables.membership import deletion, membership, removal
from stator_core.json_types import Members
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.settings import Settings
from stator_core.model.tables.description import description
from stator_core.model.tables.encryption import wanted_name, without_key
from stator_core.model.tables.status import not_found, replicas_in_use
from stator_core.model.tables.table import Table
from stator_core.requests.tables.replica_updates import (
    GUARD,
    ONLY_ONE,
    ReplicaUpdate,
    check_at_rest,
    check_known,
    exists_already,
    key_by_specification,
    protected,
)
from stator_node.engine.tables.lifecycle import Change
from stator_node.features.global_tables.links.calls import RegionUnreachable
from stator_node.features.global_tables.membership import advice, joining
from stator_node.features.global_tables.membership.context import (
    RegionsContext,
    bad_answer,
    new_key,
)
from stator_node.features.global_tables.membership.strong_changes import StrongChanges
from stator_node.interfaces import Caller, ScalingCaller

logger = logging.getLogger(__name__)


class ReplicaChanges:
    def __init__(self, context: RegionsContext, strong: StrongChanges) -> None:
        self._strong = strong
        self._context = context
        self._held: set[str] = set()

    @contextmanager
    def holding(self, name: str) -> Iterator[None]:
        """Allow one change of replicas at a time, so that two Regions cannot delete each other."""
        if name in self._held:
            raise replicas_in_use()
        self._held.add(name)
        try:
            yield
        finally:
            self._held.remove(name)

    async def update(self, name: str, asked: ReplicaUpdate) -> Members:
        context, table = self._context, self._context.table(name)
        if table.is_witness:
            raise not_found(name)
        if self._expected_member(table, asked) is None:  # Else its Region's answer comes first.
            self._check(table, asked)
        if context.life.rules.names_replica_keys:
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
                agreement = context.agreement(table)
                if asked.kind == GUARD:
                    is_unguarded = not asked.is_guarded
                    agreement.put(f"unguarded:{agreement.own}", is_unguarded, context.clock.now())
                self.override(agreement, asked.regions)
                context.save(table, agreement)
        table = context.tables.get(name, table)
        shown = description(table, context.life.shown(table))
        if asked.kind != GUARD:
            shown["TableStatus"] = "UPDATING"
        return {"TableDescription": shown}

    def _check(self, table: Table, asked: ReplicaUpdate) -> None:
        asked.check(table, self._context.region, self._context.endpoints)

    def _expected_member(self, table: Table, asked: ReplicaUpdate) -> Member | None:
        """Return the member that a `Create` replaces if its Region turns out to have no table.

        Only a full replica that stays replaces one, and none that may still be made.
        """
        agreement = Agreement.of(table)
        if asked.kind != "Create" or asked.consistency or agreement is None or table.strong:
            return None
        member = agreement.in_region(next(iter(asked.regions)))
        if member is None or member == agreement.me or agreement.me.state is not State.ACTIVE:
            return None
        trouble = self._context.links[member.key].trouble
        is_reported = trouble is not None and trouble.reason == advice.REPLICA_MISSING
        return member if member.state > State.INVITED or is_reported else None

    def override(self, agreement: Agreement, by_region: dict[str, Settings]) -> None:
        now = self._context.clock.now()
        for region, overrides in by_region.items():
            member = agreement.in_region(region)
            assert member is not None
            settings.override(agreement, member.key, overrides, now)
            agreement.put(f"updating:{member.key}", new_key(), now)

    def _check_keys(self, before: Agreement, after: Agreement) -> None:
        """Refuse a change that asks another Region for encryption, unless that can give it."""
        for each in after.others():
            was_asked = settings.is_encrypted(before, each.key)
            if settings.is_encrypted(after, each.key) and not was_asked:
                contact = self._context.contacts.get(each.region)
                if contact is None or contact.answered_at is None:
                    raise ServiceUnavailable(
                        f"Region {each.region} has not said yet whether it has an encryption key. "
                        "Try again when it answers, or give it up"
                    )
                if contact.is_keyless:
                    raise without_key(f"Region {each.region}")

    async def _create(self, name: str, asked: ReplicaUpdate) -> None:
        """Add a replica. If its Region has lost an earlier one, give that up in the same write."""
        context, ((region, overrides),) = self._context, asked.regions.items()
        expected = self._expected_member(context.table(name), asked)
        there = await joining.fetch_summary(context, region, name)
        table = context.table(name)
        agreement = context.agreement(table)
        if there is None and expected and expected == self._expected_member(table, asked):
            lost = removal.in_region(agreement, region)
            table = removal.give_up(table, agreement, lost, context.clock.now())
            self._check(context.described(table, Agreement(agreement.own, agreement.facts)), asked)
        else:
            self._check(table, asked)
        if there or agreement.in_region(region):
            raise exists_already(name)
        member = joining.invite(context, table, agreement, region, None)
        joining.propose_copy(context, table, agreement, member)
        settings.override(agreement, member.key, overrides, context.clock.now())
        context.save(table, agreement)

    async def merge(self, name: str, region: str) -> None:
        """Add the table of another Region as a replica, with the items that it has."""
        context = self._context
        check_known([region], context.endpoints)
        with self.holding(name):
            there = await joining.fetch_summary(context, region, name)
        table = context.table(name)
        if there is None:
            raise ValidationException(
                f"{region} has no table {name}. Add the replica with UpdateTable"
            )
        agreement = context.agreement(table)
        if agreement.in_region(region):
            raise ValidationException(
                f"Table {name} already has a replica in {region}. If that is lost, give it up first"
            )
        check_at_rest(table)
        if problem := joining.obstacle(settings.likeness_of(table), there, region, merges=True):
            raise ValidationException(problem.message)
        member = joining.invite(context, table, agreement, region, there)
        membership.accept_merge(agreement, member, context.clock.now())
        membership.note_return(agreement, member, context.clock.now())
        if there.parted == membership.ALONE:  # It may have given this one up too.
            membership.note_return(agreement, agreement.me, context.clock.now())
        context.save(table, agreement)

    async def remove(self, name: str, region: str, *, keeps: bool) -> None:
        """Remove the replica in a Region. With `keeps`, its table stays there as a plain one."""
        context = self._context
        agreement = Agreement.of(context.table(name))
        if agreement is None or (member := agreement.in_region(region)) is None:
            return
        if not keeps:
            membership.check_no_source(agreement, member.key, context.clock.now())
        if region != context.region:
            asked = {"table": name, "key": member.key, "from": agreement.own, "keeps": keeps}
            if (await self._ask_to_leave(region, asked)).get("leaves") != member.key:
                raise bad_answer(region)
        if agreement := Agreement.of(context.tables.get(name)):
            table = context.tables[name]
            if member.key == agreement.own and not keeps:
                table = deletion.begun(table, agreement, asked_at=math.inf)
            agreement.move(member.key, State.LEAVING if keeps else State.DELETING)
            context.save(table, agreement)

    async def _ask_to_leave(self, region: str, asked: Members) -> Members:
        """Ask a Region to remove its replica, after a harmless question that tests the link.

        A 503 says that nothing was done, so only that first question may cause one.
        """
        await self._context.ask(region, {"look": []})
        try:
            return await self._context.ask(region, {"leave": asked})
        except RegionUnreachable as error:
            raise InternalServerError(
                f"The replica in {region} may or may not be removed: {error}"
            ) from None

    async def receive_leave(self, region: str, asked: Members) -> Members:
        context, name = self._context, asked["table"]
        agreement = Agreement.of(context.tables.get(name))
        sender = agreement.in_region(region) if agreement else None
        known = (agreement.own, sender.key) if agreement and sender else None
        if known != (asked["key"], asked["from"]):
            raise ValidationException(
                f"Region {context.region} does not have that replica. If it is lost, give it up."
            )
        with self.holding(name):
            if asked["keeps"] is not False:
                await self.remove(name, context.region, keeps=True)
                return {"leaves": asked["key"]}
            check_at_rest(context.tables[name])
            if context.tables[name].deletion_protection:
                raise protected(name, context.region)
            await context.request("DeleteTable", {"TableName": name})
        return {"leaves": asked["key"]}

    def amended(self, change: Change, caller: Caller) -> Change:
        """Adapt a change to a global table.

        A deletion waits for the peers, and a changed setting is shared with them.
        """
        context, before, after = self._context, change.before, change.after
        agreement, now = Agreement.of(before), context.clock.now()
        if before is None or agreement is None:
            return change
        if after.status == "DELETING" and before.strong:
            if (ended := deletion.replica_left(before, agreement, has_delivered=False)) is None:
                raise ValidationException(ONLY_ONE)
            change = replace(change, evidence=ended)
        elif after.status == "DELETING":
            membership.check_no_source(agreement, agreement.own, now)
            if before.shown_status != "ACTIVE":
                raise replicas_in_use()
            after = deletion.begun(before, agreement, asked_at=math.inf)  # after every known loss
        elif caller is not context.caller:
            if wanted_name(before) != wanted_name(after):
                if context.life.rules.names_replica_keys:
                    raise key_by_specification()
                logger.warning("table %s gets another key in this Region alone", before.name)
            both = settings.settings_of(before), settings.settings_of(after)
            earlier = Agreement(agreement.own, agreement.facts)
            settings.note(agreement, *both, now, scaled=isinstance(caller, ScalingCaller))
            self._check_keys(earlier, agreement)
        context.wake()
        return replace(change, after=context.described(after, agreement))
