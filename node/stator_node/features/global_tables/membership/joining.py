"""Adds a replica in a Region: a member inspects the table there, and invites that Region.

The invitation is a fact of the inviter's agreement, so it is repeated until it is answered. The
invited Region makes the table, or joins with the one that it has.
"""

from __future__ import annotations

import logging
import uuid
from typing import NamedTuple

from stator_core.errors import ValidationException
from stator_core.features.global_tables.membership import copying, membership, strong
from stator_core.features.operator_api.specs import replica_steps
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables import encryption
from stator_core.model.tables.arn import table_arn
from stator_core.model.tables.table import Table, TimeToLive
from stator_core.requests.tables.replica_updates import exists_already
from stator_node.engine.ingestion import file_sinks
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Members,
    Problem,
    RegionsContext,
    bad_answer,
    new_key,
)

logger = logging.getLogger(__name__)


class TableSummary(NamedTuple):
    """A table as another Region sees it. `members` has the TableIds of its replicas by Region."""

    table_id: str
    is_ready: bool
    parted: str
    members: dict[str, str]
    likeness: Members


def summary_of(table: Table) -> TableSummary:
    agreement = Agreement.of(table)
    members = (agreement.me, *agreement.others()) if agreement else ()
    return TableSummary(
        table.table_id,
        agreement.me.state is State.ACTIVE if agreement else table.status == "ACTIVE",
        table.parted or "",
        {each.region: each.table_id for each in members},
        settings.likeness_of(table),
    )


def read_summary(encoded: Members | None) -> TableSummary | None:
    """Raises one of UNREADABLE."""
    look = (
        None
        if encoded is None
        else TableSummary._make(encoded[name] for name in TableSummary._fields)
    )
    if look and list(map(type, look)) != [str, bool, str, dict, dict]:
        raise ValueError("no table")
    return look


async def fetch_summary(context: RegionsContext, region: str, name: str) -> TableSummary | None:
    """None: it has no such table. Raises DynamoDBError."""
    answer = await context.ask(region, {"look": [name]})
    try:
        return read_summary(answer["looks"][name])
    except UNREADABLE:
        raise bad_answer(region) from None


def obstacle(likeness: Members, joiner: TableSummary, region: str) -> Problem | None:
    """What keeps the table in this Region from joining one like that."""
    if joiner.members:
        return Problem("AnotherGlobalTable", f"The table in {region} is of another global table")
    if joiner.parted:
        return Problem(
            "Diverged",
            f"The table in {region} was a replica before, and would bring deleted items back. "
            "Save what you need of it, delete it, and add the Region again",
        )
    if names := [name for name, it in likeness.items() if joiner.likeness.get(name, it) != it]:
        return Problem(
            "TablesDiffer", f"The table in {region} cannot join: the {' and '.join(names)} differ"
        )
    return None if joiner.is_ready else Problem("NotReady", f"The table in {region} is not ACTIVE")


def invite(
    context: RegionsContext, agreement: Agreement, region: str, there: TableSummary | None
) -> Member:
    """Raises DynamoDBError."""
    context.replicating.check_able()
    table_id = there.table_id if there else str(uuid.uuid4())
    endpoint, added = context.endpoint(region), int(context.clock.now() * 1000)
    member = Member(new_key(), region, endpoint, table_id, agreement.own, there is None, added)
    membership.invite(agreement, member)
    return member


def propose_copy(
    context: RegionsContext, table: Table, agreement: Agreement, member: Member
) -> None:
    """To a member that was just invited, if the table is large."""
    counted = context.life.statistics(table)
    if counted.size_bytes >= file_sinks.TABLE_BYTES_MIN and context.replicating.copying_nodes():
        sizes = counted.item_count, counted.size_bytes
        copying.propose(agreement, member, *sizes, context.clock.now())


def _inherit_key(context: RegionsContext, name: str, agreement: Agreement) -> None:
    """A replica that names no key takes the one of the same name as its source's, if it is here."""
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


def accept(context: RegionsContext, name: str, agreement: Agreement, likeness: Members) -> None:
    """Raises DynamoDBError, which ends the invitation unless it is a server's error."""
    context.replicating.check_able()
    table, me = context.tables.get(name), agreement.me
    if me.region != context.region:
        raise ValidationException(f"This is Region {context.region}, not {me.region}")
    if agreement.is_strong:
        context.replicating.region_logs.check_able()
    if me.is_made:
        if table is not None:
            raise exists_already(name)
        is_witness = strong.is_witness(agreement)
        if not is_witness:
            _inherit_key(context, name, agreement)
        creation = replica_steps.witness_creation if is_witness else replica_steps.creation
        table = context.life.new_table(creation(name, agreement), context.caller)
        table = table.changed(table_id=me.table_id)
        if attribute := agreement.get("expires_by:"):
            table = table.changed(time_to_live=TimeToLive(attribute, "ENABLED", table.created))
        if nodes := context.replicating.copying_nodes():
            table = copying.begun(table, agreement, nodes, context.clock.now())
    elif table is None or table.table_id != me.table_id:
        raise ValidationException("The table was deleted meanwhile")
    elif agreement.is_strong and table.table_id in context.failures:
        raise ValidationException(context.failures[table.table_id].message)
    elif problem := obstacle(likeness, summary_of(table), context.region):
        raise ValidationException(problem.message)
    else:
        own_key = {"key:": settings.settings_of(table).get("key:")}
        settings.override(agreement, me.key, own_key, context.clock.now())
    agreement.move(me.key, State.FILLING)
    context.save(table, agreement)
