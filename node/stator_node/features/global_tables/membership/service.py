"""The global table operations by name, and their background work.

Each other Region has a task of its own, so a slow one holds up no other.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from functools import partial

import orjson

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.exposition import Family
from stator_core.features.global_tables.membership import deletion
from stator_core.json_types import Members
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.settings import Settings
from stator_core.model.samples import Sample, series, value
from stator_core.requests.tables import update_table
from stator_node import periodic
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Contact,
    Operation,
    RegionsContext,
    answering,
)
from stator_node.features.global_tables.membership.controller import Controller
from stator_node.features.global_tables.membership.exchange import Exchange
from stator_node.features.global_tables.membership.legacy_operations import LegacyOperations
from stator_node.features.global_tables.membership.replica_changes import ReplicaChanges
from stator_node.features.global_tables.membership.specs import GlobalTableSpecs
from stator_node.features.global_tables.membership.stator_operations import StatorOperations
from stator_node.features.global_tables.membership.status import ReplicationStatus
from stator_node.features.global_tables.membership.strong_changes import StrongChanges
from stator_node.features.global_tables.membership.wishes import Wishes
from stator_node.interfaces import ApiOperation, Caller, RegionListener
from stator_node.pending import Pending, Tasks, rest

LOOK_SECONDS = 1.0
SOON_SECONDS = 0.1  # between the looks in the second after a change
BREATH_SECONDS = 0.02  # between two looks, however many updates arrive


class GlobalTables:
    def __init__(self, context: RegionsContext) -> None:
        self._context = context
        self._tasks = Tasks()
        self._specs = GlobalTableSpecs(context)
        self._controller = Controller(context, self._tasks)
        self._exchange = Exchange(context, self._specs, self._controller)
        self._strong = StrongChanges(context, self._tasks)
        self._changes = ReplicaChanges(context, self._strong)
        self._status = ReplicationStatus(context, self._specs, self._strong, self._controller)
        own = StatorOperations(context, self._changes, self._status)
        self._operations = own.operations() | LegacyOperations(context, self._changes).operations()
        wishes = Wishes(context, self._specs, self._strong, self._status)
        self.want, self.retract = wishes.want, wishes.retract
        self.listeners: dict[str, RegionListener] = {}  # of other features, by a message's member
        self._reported_minute = 0
        context.life.amendments.append(self._changes.amended)
        context.life.follower = context.caller

    def change_by(self, operations: Mapping[str, ApiOperation]) -> None:
        """Change tables through these operations from now on, and not `TableLifecycle`'s."""
        self._context.operations = operations

    def has_object(self, name: str) -> bool:
        """Return whether a `GlobalTable` object lists this table's Regions."""
        return bool(self._specs.regions(name)) or name in self._strong.specs

    def delete_replica(self, name: str, asked_at: float) -> None:
        """Begin to delete an eventual replica, as a person asked at `asked_at`.

        That is never refused, and a repetition changes nothing. Nor does a call for a plain or
        strong table. Raises StorageFailed.
        """
        table = self._context.tables.get(name)
        if table and not table.strong and (agreement := Agreement.of(table)):
            self._context.save(deletion.begun(table, agreement, asked_at), agreement)

    def share(self, name: str, names: Collection[str], final: Settings) -> None:
        """Record the values that a replica's own change of these settings is to end with."""
        table = self._context.table(name)
        agreement = self._context.agreement(table)
        agreed = settings.desired_settings_of(agreement, agreement.own)
        before = {setting: agreed[setting] for setting in names if setting in agreed}
        after = {setting: final[setting] for setting in names if setting in final}
        settings.note(agreement, before, after, self._context.clock.now())
        self._context.save(table, agreement)

    def operations(self) -> dict[str, ApiOperation]:
        """Return the operations of global tables, which replace others of the same names."""
        started = {name: partial(self._start, each) for name, each in self._operations.items()}
        return {**started, "UpdateTable": self._update_table}

    async def ask(self, region: str, members: Members) -> Members | None:
        """Send a message to one of a Region's `listeners`. Return None if the Region is unknown."""
        return await self._context.ask(region, members) if self._context.endpoint(region) else None

    async def receive(self, sender_region: str, members: Members) -> Members:
        """Answer another Region's controller. Raises DynamoDBError."""
        if sender_region == self._context.region:
            raise ValidationException(f"The name {sender_region} is in use by this Region")
        with answering():
            try:
                for member in self.listeners.keys() & members.keys():
                    return await self.listeners[member](sender_region, members[member])
                if "strong" in members:
                    return self._strong.receive(members["strong"])
                if "leave" in members:
                    return await self._changes.receive_leave(sender_region, members["leave"])
                return await self._exchange.receive(sender_region, members)
            except UNREADABLE as error:
                raise ValidationException(f"The message cannot be read: {error!r:.200}") from error

    async def run(self) -> None:
        """Run the background work. Cancelling this ends all of it."""
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            self._tasks.cancel()

    async def _run_rounds(self) -> None:
        context = self._context
        while True:
            with suppress(DynamoDBError), answering():
                self._keep_contacts()
                self._strong.look()
                await self._controller.look()
            is_lively = context.clock.monotonic() - context.changed_at < LOOK_SECONDS
            await asyncio.sleep(BREATH_SECONDS)
            await rest(context.news, SOON_SECONDS if is_lively else LOOK_SECONDS)

    def families(self) -> Iterator[Family]:
        needed = self._needed_regions()
        known = self._context.contacts.items()
        contacts = [({"region": name}, each) for name, each in known if name in needed]
        up = [(labels, float(each.is_up)) for labels, each in contacts]
        skews = [(labels, each.skew) for labels, each in contacts if each.skew is not None]
        yield Family("stator_replication_link_up", "gauge", "1 while a Region answers", up)
        said = "how far a Region's clock is ahead of this one"
        yield Family("stator_replication_clock_skew_seconds", "gauge", said, skews)

    def samples(self) -> Iterator[Sample]:
        """Yield PendingReplicationCount once a minute, for links whose partitions all reported."""
        context = self._context
        if (minute := int(context.clock.now() // 60)) == self._reported_minute:
            return
        for table, agreement in context.replicas():
            for member in agreement.others():
                link = context.links.get(member.key)
                if link is not None and link.state is not None and link.state.is_heard:
                    self._reported_minute = minute
                    named = {"TableName": table.name, "ReceivingRegion": member.region}
                    yield series("PendingReplicationCount", **named), value(link.state.pending)

    def _needed_regions(self) -> set[str]:
        return self._specs.needed_regions().union(*map(self._strong.missing, self._strong.specs))

    def _keep_contacts(self) -> None:
        context = self._context
        regions = self._needed_regions() | {region for _, region in self._specs.open()}
        for region in context.contacts.keys() - regions:
            del context.contacts[region]
        for region in sorted(regions - context.contacts.keys()):
            context.contacts[region] = Contact()
            self._tasks.start(periodic.restarting(self._talk, region, context.contacts[region]))

    async def _talk(self, region: str, contact: Contact) -> None:
        while self._context.contacts.get(region) is contact:
            with suppress(DynamoDBError), answering():
                await self._exchange.talk(region, contact)
            await asyncio.sleep(BREATH_SECONDS)
            await rest(contact.news, LOOK_SECONDS)

    def _update_table(self, body: Members, caller: Caller) -> bytes | Pending[bytes]:
        request = update_table.parse(body)
        if (asked := request.replicas) is None:
            return self._context.operations["UpdateTable"](body, caller)
        return self._start(lambda _: self._changes.update(request.table_name, asked), body, caller)

    def _start(self, operation: Operation, body: Members, _: Caller) -> Pending[bytes]:
        async def answer() -> bytes:
            with answering():
                return orjson.dumps(await operation(body))

        return self._tasks.start(answer())
