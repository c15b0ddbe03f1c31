"""Adds a replica in a Region: a member inspects the table there, and invites that Region.

The invitation is a fact of the inviter's agreement, and is repeated once it has the turn. The
invited Region makes the table, or joins with the one that it has. It makes a table only once, even
if its answer is lost and the table is deleted. A Region remembers a deleted table as long as its
stream, so an invitation to make a table is repeated no longer than that.

An item's version is the time at which it was stored, so the items of a restored, imported or copied
table would beat the newer ones of other Regions. Therefore a table joins only if it is empty, or a
person has asked to merge it. Both Regions check that, since it may get items meanwhile.

A table's data keys stay in memory when its key is disabled, so its partitions could still send the
items. Therefore such a table neither invites a Region nor accepts an invitation.

A Region that first hears of its new replica a day later does not make it. The source reports
`ReplicaMissing`, and a person gives that Region up and adds it again.

The check looks in every partition, because `ItemCount` lags and a client's copy would bear no mark.
Restoring the original versions would not help, since a plain table keeps no tombstones. What is
written between the check and the closing counts as an ordinary write.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Container, Iterable, Mapping
from contextlib import suppress
from typing import NamedTuple

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.global_tables.membership import copying, membership, strong, turns
from stator_core.features.operator_api.specs import replica_steps
from stator_core.json_types import Members
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.replicas.marks import INCOMPLETE, ONLY_FULL_COPY, RETURNED
from stator_core.model.tables import encryption
from stator_core.model.tables.arn import table_arn
from stator_core.model.tables.table import Table, TimeToLive
from stator_core.requests.tables.replica_updates import exists_already
from stator_node import machine
from stator_node.engine.ingestion import file_sinks
from stator_node.features.global_tables.membership import advice
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Problem,
    RegionsContext,
    bad_answer,
    new_key,
)
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

READ_SECONDS = 2.0
HasItems = Mapping[str, bool]  # by TableId


class TableSummary(NamedTuple):
    """A table as another Region sees it. `members` has the TableIds of its replicas by Region."""

    table_id: str
    is_ready: bool
    parted: str
    members: dict[str, str]
    likeness: Members
    has_items: bool | None = None  # None if it was not read
    mark: str = ""  # see `replicas/marks.py`
    revocable_id: str = ""  # its TableId, unless no GlobalTable can give it up any more


def summary_of(table: Table) -> TableSummary:
    agreement = Agreement.of(table)
    members = (agreement.me, *agreement.others()) if agreement else ()
    return TableSummary(
        table.table_id,
        agreement.me.state is State.ACTIVE if agreement else table.status == "ACTIVE",
        table.parted or "",
        {each.region: each.table_id for each in members},
        settings.likeness_of(table),
        mark=next((kind for kind in (ONLY_FULL_COPY, INCOMPLETE) if table.marks.get(kind)), ""),
        revocable_id="" if RETURNED in table.marks else table.table_id,
    )


async def find_items(context: RegionsContext, names: Iterable[str]) -> HasItems:
    """Read whether these tables have items, because their counts lag behind writes and restores.

    The result lacks the tables that are not plain and ACTIVE, and those that cannot be read now.
    """
    found: dict[str, bool] = {}

    async def read(table: Table) -> None:
        with suppress(DynamoDBError, StorageFailed, TimeoutError):
            async with asyncio.timeout(READ_SECONDS):
                is_empty = not table.parted and await context.replicating.is_empty(table)
                found[table.table_id] = not is_empty

    tables = filter(None, map(context.tables.get, dict.fromkeys(names)))
    await asyncio.gather(
        *(read(it) for it in tables if it.status == "ACTIVE" and not it.replication)
    )
    return found


def summary_with_items(table: Table, found: HasItems) -> TableSummary:
    summary, has_items = summary_of(table), found.get(table.table_id)
    is_known = bool(summary.members) or has_items is not None
    return summary._replace(is_ready=summary.is_ready and is_known, has_items=has_items)


def read_summary(encoded: Members | None) -> TableSummary | None:
    """Parse another Region's summary of a table. Raises one of UNREADABLE."""
    if encoded is None:
        return None
    look = TableSummary(
        **{name: it for name, it in encoded.items() if name in TableSummary._fields}
    )
    expected = [str, bool, str, dict, dict, str, str]
    *kinds, items, mark, revocable_id = map(type, look)
    if [*kinds, mark, revocable_id] != expected or items not in (bool, type(None)):
        raise ValueError("no table")
    return look


async def fetch_summary(context: RegionsContext, region: str, name: str) -> TableSummary | None:
    """Ask a Region for a table's summary, which is None if it has no such table.

    Raises DynamoDBError.
    """
    answer = await context.ask(region, {"look": [name]})
    try:
        return read_summary(answer["looks"][name])
    except UNREADABLE:
        raise bad_answer(region) from None


def obstacle(
    likeness: Members, joiner: TableSummary, region: str, *, merges: bool = False
) -> Problem | None:
    """Return what keeps a Region's table from joining one with this likeness, apart from items."""
    if joiner.members:
        return Problem("AnotherGlobalTable", f"The table in {region} is of another global table")
    if joiner.parted and not merges:
        return advice.diverged(region, joiner.parted, joiner.mark)
    if names := [name for name, it in likeness.items() if joiner.likeness.get(name, it) != it]:
        return Problem(
            "TablesDiffer", f"The table in {region} cannot join: the {' and '.join(names)} differ"
        )
    return None if joiner.is_ready else _not_ready(region)


def items_obstacle(
    joiner: TableSummary, region: str, merged: Container[str] = ()
) -> Problem | None:
    """Return the problem if a table may not join because of its items, or is not ready.

    `merged` has the TableIds of the tables that may join with their items.
    """
    if not joiner.is_ready:
        return _not_ready(region)
    if joiner.has_items is False or joiner.table_id in merged:
        return None
    return advice.has_items(region, joiner.table_id)


def _not_ready(region: str) -> Problem:
    said = f"The table in {region} is not ACTIVE, or its storage nodes do not answer"
    return Problem("NotReady", said)


def _key_obstacle(context: RegionsContext, table: Table) -> Problem | None:
    if context.lacks_key(table):
        return Problem(
            "NotReady",
            f"KMS key disabled error: the table in {context.region} gets no further replica until "
            "its key is available again",
        )
    return None


def invite(
    context: RegionsContext,
    table: Table,
    agreement: Agreement,
    region: str,
    there: TableSummary | None,
) -> Member:
    """Add an invitation of a Region to the table's agreement, and return the member.

    Raises DynamoDBError.
    """
    context.replicating.check_able()
    if problem := _key_obstacle(context, table):
        raise ValidationException(problem.message)
    table_id = there.table_id if there else str(machine.new_uuid())
    endpoint, added = context.endpoint(region), int(context.clock.now() * 1000)
    member = Member(new_key(), region, endpoint, table_id, agreement.own, there is None, added)
    membership.invite(agreement, member)
    context.dropped.pop(agreement.me.table_id, None)
    return member


def note_listed(agreement: Agreement, member: Member, now: float) -> None:
    """Note that this invitation holds only while a GlobalTable of its Region asks for it."""
    agreement.put(f"listed:{member.key}", True, now)


def is_listed(agreement: Agreement) -> bool:
    return agreement.get(f"listed:{agreement.own}") is True


def is_invited_from_here(agreement: Agreement, member: Member, now: float) -> bool:
    """Return whether a message to this member carries an invitation."""
    is_old = now - turns.first_sent(agreement, member) >= STREAM_RETENTION_SECONDS
    has_lapsed = is_old and member.is_made and not agreement.is_strong
    return member.state is State.INVITED and member.source == agreement.own and not has_lapsed


def _was_made(context: RegionsContext, table_id: str) -> bool:
    """Return whether this Region has made that table, which may be deleted or undeleted by now."""
    known = (*context.tables.values(), *context.deleted.values())
    return any(each.first_table_id == table_id for each in known)


def propose_copy(
    context: RegionsContext, table: Table, agreement: Agreement, member: Member
) -> None:
    """Propose a copy to a member that was just invited, if the table is large."""
    counted = context.life.statistics(table)
    if file_sinks.is_large(counted.size_bytes):
        sizes = counted.item_count, counted.size_bytes
        copying.propose(agreement, member, *sizes, context.clock.now())


def _inherit_key(context: RegionsContext, name: str, agreement: Agreement) -> None:
    """Give a replica that names no key the one with the name of its source's, if that is here."""
    source = agreement.member(agreement.me.source)
    if "key:" in settings.desired_settings_of(agreement, agreement.own):
        return
    theirs = settings.desired_settings_of(agreement, source.key).get(
        "key:", encryption.MANAGED_ALIAS
    )
    key_name = encryption.name_of_key(table_arn(source.region, context.life.account, name), theirs)
    if not key_name:
        return
    if context.life.keys.state(key_name) is None:
        logger.warning(
            "table %s has the key %s in %s, but its replica here gets the default key: make that "
            "key here too, and set it by ReplicaUpdates",
            name,
            key_name,
            source.region,
        )
        return
    here = theirs.split(":", 5)[-1].removeprefix("key/")  # An ARN would name the other Region.
    settings.override(agreement, agreement.own, {"key:": here}, context.clock.now())


def accept(
    context: RegionsContext,
    name: str,
    agreement: Agreement,
    likeness: Members,
    owner: str | None,
    found: HasItems,
    merged: Container[str],
) -> Problem | None:
    """Accept an invitation, or return why it has to wait.

    `merged` is as for `items_obstacle`, and `owner` is that of the table that invites.
    Raises DynamoDBError, which ends the invitation unless it is a server's error.
    """
    merges = membership.is_merged(agreement)
    context.replicating.check_able()
    table, me = context.tables.get(name), agreement.me
    if me.region != context.region:
        raise ValidationException(f"This is Region {context.region}, not {me.region}")
    if me.is_made:
        if table is not None and table.table_id == me.table_id and not agreement.is_strong:
            return None  # It was accepted before and has parted since, which the answer will say.
        if table is not None:
            raise exists_already(name)
        if _was_made(context, me.table_id):
            return None  # The answer will say that it is absent.
        is_witness = strong.is_witness(agreement)
        if not is_witness:
            _inherit_key(context, name, agreement)
        creation = replica_steps.witness_creation if is_witness else replica_steps.creation
        table = context.life.new_table(creation(name, agreement), context.caller)
        table = table.changed(table_id=me.table_id)
        if not is_witness:
            table = table.changed(owner=context.life.owner_of_replica(name, owner))
        if attribute := agreement.get("expires_by:"):
            table = table.changed(time_to_live=TimeToLive(attribute, "ENABLED", table.created))
        nodes = context.replicating.node_count()
        table = copying.begun(table, agreement, nodes, context.clock.now())
    elif table is None or table.table_id != me.table_id:
        raise ValidationException("The table was deleted meanwhile")
    elif agreement.is_strong and table.table_id in context.failures:
        raise ValidationException(context.failures[table.table_id].message)
    elif problem := obstacle(likeness, summary_of(table), context.region, merges=merges):
        raise ValidationException(problem.message)
    elif problem := _key_obstacle(context, table):
        return problem
    else:
        summary = summary_with_items(table, found)
        problem = items_obstacle(summary, context.region, merged)
        if problem and not (merges or agreement.is_strong):  # A strong table makes its own check.
            if problem.reason == advice.HAS_ITEMS:  # It would keep its turn for ever.
                raise ValidationException(problem.message)
            return problem
        if summary.has_items and table.table_id in merged:
            membership.accept_merge(agreement, me, context.clock.now())
        own = settings.settings_of(table)
        kept = {setting: own.get(setting) for setting in ("encrypted:", "key:")}
        settings.override(agreement, me.key, kept, context.clock.now())
    agreement.move(me.key, State.FILLING)
    context.save(table, agreement)
    return None
