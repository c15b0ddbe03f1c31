"""Fixes what a recovery's job copies, and from where. The sources are sealed, so that holds."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from stator_core import records
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_NAME
from stator_core.engine.transactions.messages import step_body
from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.quorum_recovery import (
    answers,
    copies,
    listing,
    plan,
    sources,
    transactions,
)
from stator_core.features.quorum_recovery.plan import Outcome, TablePlan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.survey import Survey
from stator_core.features.quorum_recovery.transactions import Horizon, Resolution, Traces
from stator_core.model.keys.key_format import identifier_of
from stator_core.model.tables.table import Table, to_json
from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.engine.supervisor.deleted_tables import is_led
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions import fan_out
from stator_node.features.backups.jobs.jobs import Jobs
from stator_node.features.quorum_recovery.job.facts import (
    LISTED_MAX,
    PlannedCopy,
    RecoveryJob,
    recovery_of,
)
from stator_node.features.quorum_recovery.reach import Reach

PRIMARY_SECONDS: Final = 8.0
TRACES_SECONDS: Final = 300.0  # It reads all the logs of a node.
LEFT_OUT: Final = "{}: it is left out, and the acceptance deletes what the survivors have of it."


async def sealed_surveys(reach: Reach, confirmed: Recovery) -> list[Survey]:
    """Seal every node of the sources' pool that answers, and survey it.

    Raises ServiceUnavailable while a node is missing that the plan has counted on.
    """
    own = {
        each.node_id for each in await reach.exchange() if each.incarnation == confirmed.incarnation
    }
    nodes = confirmed.in_order(own.union(confirmed.source_nodes))
    for node_id in nodes:
        if (await reach.store(node_id, confirmed)).seal is Seal.CANCELLED:
            raise ServiceUnavailable(f"storage node {node_id} has it as cancelled")
    return await reach.surveys(nodes)


async def fix(
    job: RecoveryJob, jobs: Jobs, reach: Reach, catalog: Catalog, calls: PartitionCalls
) -> None:
    """Plan the copies into the job's facts and parts. Raises ServiceUnavailable, StorageFailed."""
    confirmed = recovery_of(job)
    surveys = await sealed_surveys(reach, confirmed)
    known = [*catalog.tables.values(), *catalog.kept()]
    if confirmed.scope is Scope.POOL:
        tables, known = plan.tables_of(surveys), []
    else:
        tables = [
            table
            for table in copies.latest_tables(known, 0, ())
            if table.identifier in confirmed.tables
        ]
    decided = _table_plans(confirmed, tables, surveys)
    planned = [table for table in decided if table.outcome is not Outcome.LEFT_OUT]
    read = [source for table in planned for source in table.sources]
    by_identifier = {table.identifier: table for table in (*known, *tables)}
    resolution = await _resolution(
        reach, surveys, read, calls, {table.identifier for table in known}
    )
    for table in planned:
        stored = [records.to_json(source) for source in table.sources]
        jobs.save_part(
            job, str(table.table.identifier), {"table": to_json(table.table), "sources": stored}
        )
    if confirmed.scope is Scope.POOL:
        held = sources.by_identifier(surveys)[SYSTEM_IDENTIFIER]
        stored = [records.to_json(source) for source in sources.sources_of(SYSTEM_IDENTIFIER, held)]
        jobs.save_part(job, str(SYSTEM_IDENTIFIER), {"sources": stored})
    doubtful = [
        listing.doubtful(by_identifier[identifier], touched)
        for touched in resolution.doubtful
        if (identifier := identifier_of(touched.key)) in by_identifier
    ]
    facts = job.facts
    facts["notes"] = [
        LEFT_OUT.format(table.table.name + ("" if table.serves else plan.OF_DELETED))
        for table in decided
        if table.outcome is Outcome.LEFT_OUT
    ]
    if len(doubtful) > LISTED_MAX:
        facts["notes"].append(f"{len(doubtful):,} items are doubtful, and {LISTED_MAX} are listed.")
    facts["doubtful"] = doubtful[:LISTED_MAX]
    facts["committed"] = [attempt_id.hex() for attempt_id in resolution.committed]
    facts["finishes"] = [
        [anchor.hex(), attempt_id.hex(), time]
        for anchor, attempt_id, time in (resolution.finishes if known else ())
    ]
    facts["copies"] = copied = [_planned_copy(table, confirmed.plan_id) for table in planned]
    facts["table_ids"] = [copy["filled_id"] for copy in copied]
    jobs.save(job)


def overtaken(job: RecoveryJob, jobs: Jobs, surveys: Sequence[Survey]) -> str | None:
    """Return the name of a source of which a returned node has more. Raises StorageFailed."""
    names = {copy["identifier"]: copy["name"] for copy in job.facts["copies"] or ()}
    if recovery_of(job).scope is Scope.POOL:  # The control store stands for all unknown tables.
        names[SYSTEM_IDENTIFIER] = SYSTEM_NAME
    held = sources.by_identifier(surveys)
    for identifier, name in names.items():
        stored = jobs.part(job, str(identifier))["sources"]
        read = [records.from_json(Source, source) for source in stored]
        if sources.has_later_writes(sources.sources_of(identifier, held[identifier]), read):
            return name
    return None


def _table_plans(
    confirmed: Recovery, tables: Sequence[Table], surveys: Sequence[Survey]
) -> list[TablePlan]:
    """Nothing that the person was promised is left out: the job waits for it instead."""
    held, serving = sources.by_identifier(surveys), copies.serving_identifiers(tables)
    planned = [
        plan.table_plan(
            table,
            held[table.identifier],
            serves=table.identifier in serving,
            accepts_empty=confirmed.accepts_empty,
        )
        for table in tables
    ]
    for table in planned:
        is_promised = table.table.identifier in confirmed.tables
        may_lack = confirmed.accepts_empty or not answers.lacks_data(table)
        if table.outcome is Outcome.LEFT_OUT and (is_promised or not may_lack):
            lacking = "its encryption key" if table.lacks_key else "a replica of some range"
            raise ServiceUnavailable(
                f"the survivors of {table.table.name} lack {lacking}: bring that back, or cancel"
            )
    return planned


def _planned_copy(planned: TablePlan, plan_id: str) -> PlannedCopy:
    table = planned.table
    return {
        "identifier": table.identifier,
        "name": table.name,
        "source_id": table.table_id,
        "becomes": copies.name_of_copy(table, plan_id),
        "filled_id": str(machine.new_uuid()),
        "copy_id": str(machine.new_uuid()),
        "serves": planned.serves,
        "size": planned.size,
        "missing_since": answers.missing_since(table, planned.sources),
    }


async def _resolution(
    reach: Reach,
    surveys: Sequence[Survey],
    read: Sequence[Source],
    calls: PartitionCalls,
    living: set[int],
) -> Resolution:
    """`living` are the tables of this pool. A primary in any other is lost, or has gone."""
    horizon, stored = Horizon(read), [records.to_json(source) for source in read]

    async def traces_with(sought: set[bytes]) -> Traces:
        asked = {"sources": stored, "sought": [attempt_id.hex() for attempt_id in sorted(sought)]}
        asking = (reach.ask(each.node_id, "traces", asked, TRACES_SECONDS) for each in surveys)
        found = Traces()
        for answer in await asyncio.gather(*asking):
            found.add_json(answer)
        return found

    traces = await traces_with(set()) if read else Traces()
    answered = {}
    for attempt in sorted(transactions.undecided_elsewhere(traces, horizon)):
        if (identifier := identifier_of(attempt.primary)) in living:
            body, keys = step_body(attempt), (attempt.primary,)
            try:
                asked = fan_out.send(calls, OperationCode.ABORT, keys, body, PRIMARY_SECONDS)
                answered[attempt.id] = int(await asked)
            except (DynamoDBError, Scattered) as error:
                if is_led(calls.view, identifier):
                    raise ServiceUnavailable(f"a transaction is still undecided: {error}") from None
    if traces.attempt_ids:  # A decision that is no longer stored may still be in a log.
        traces = await traces_with(traces.attempt_ids)
    return transactions.resolve(traces, horizon, answered)
