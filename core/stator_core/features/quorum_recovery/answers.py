"""Decides whether a plan may be carried out, and describes plans and recoveries for the API."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import StrEnum
from typing import Final

from stator_core.clock import milliseconds_of
from stator_core.engine.system_partition.records import SYSTEM_NAME, TOKENS_NAME
from stator_core.features.backups.archive.pool_plan import some
from stator_core.features.quorum_recovery import acceptance, copies, plan, recovery, succession
from stator_core.features.quorum_recovery.plan import NamedLoss, Outcome, Plan, TablePlan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.survey import Condition, Survey
from stator_core.json_types import Json
from stator_core.model.tables.table import Table

BYTES_PER_CORE_SECOND: Final = 10_000_000  # of a restore, at its slowest
SECONDS_MIN: Final = 10
TOLD_SECONDS: Final = 15.0  # A supervisor tells its status more often than this.
PROVISIONAL: Final = "This pool is being recovered. `stator recover` says how far that is."
NO_SUPERVISOR: Final = (
    "no supervisor has taken it up: start one, and again if it has ended for a later incarnation"
)


class State(StrEnum):
    COPYING = "COPYING"
    FAILED = "FAILED"
    RECOVERED = "RECOVERED"
    ACCEPTED = "ACCEPTED"
    CANCELLED = "CANCELLED"


def obstacles(planned: Plan) -> Iterator[str]:
    """Yield the reasons for which the plan is refused, each with the ways on."""
    if (running := plan.under_way(planned)) is not None:
        yield (
            f"Recovery {running.plan_id} is under way. Follow it with --confirm {running.plan_id}, "
            f"or end it with --cancel {running.plan_id}."
        )
        return
    if planned.given_up and not planned.accepts_outdated:
        yield (
            f"Recovery {planned.given_up[-1]} has replaced the pool of these nodes, and no node of "
            "its result answers. Start those. If all are lost for good, --accept-outdated copies "
            "these nodes again, without any write since."
        )
    for rival in plan.rivals(planned):
        yield (
            f"This pool was recovered twice, as {planned.surveys[0].incarnation} and as {rival}, "
            "and each may have writes that the other lacks. Copy what you need from one to the "
            "other with `stator migrate`, and stop all its processes."
        )
    if not any(survey.survivors for survey in planned.surveys):
        yield "No node that answers has a replica. Start the older nodes, or repair the network."
    elif planned.scope is Scope.NONE and (missed := list(_missed_cancellations(planned))):
        yield from missed
    elif planned.scope is Scope.NONE:
        yield "Each partition of a table can still reach a majority, so none needs recovery."
        if rewound := [survey.node_id for survey in planned.surveys if survey.is_rewound]:
            yield f"The volumes of {some(rewound)} were put back from copies: give them empty ones."
    else:
        yield from _nodes_that_run(planned)
        yield from _of_pool(planned) if planned.scope is Scope.POOL else _of_tables(planned)


def _missed_cancellations(planned: Plan) -> Iterator[str]:
    for known in planned.recoveries:
        sealed = [
            survey.node_id
            for survey in planned.surveys
            for own in survey.recoveries
            if own.plan_id == known.plan_id and own.seal is Seal.SEALED
        ]
        if sealed and known.seal is Seal.CANCELLED:
            yield f"The seals on {some(sealed)} still hold. Repeat --cancel {known.plan_id}."


def _nodes_that_run(planned: Plan) -> Iterator[str]:
    for node in planned.lost_nodes:
        if witnesses := [each.node_id for each in planned.surveys if node.node_id in each.running]:
            yield (
                f"Node {node.node_id} does not answer here, but node {witnesses[0]} or one of its "
                "gateways still reaches it. Repair the network, or stop that node."
            )


def _of_pool(planned: Plan) -> Iterator[str]:
    if any(named.name == SYSTEM_NAME and not _is_read(named) for named in planned.losses):
        yield (
            "The control store has no surviving replica, so nobody knows the users and their "
            "policies. Bring a lost node back, or restore the pool from the archive."
        )
    if not planned.accepts_empty:
        lacking = [table for table in planned.tables if lacks_data(table)]
        yield from _left_out(lacking)


def _of_tables(planned: Plan) -> Iterator[str]:
    has_others = any(_is_refilled(named) for named in planned.losses)
    if not (planned.copied or has_others):
        yield (
            "No partition that has lost its majority has a replica that could be read. Bring a "
            "lost node back, or delete those tables and give them up with `stator purge`."
        )
    room = Counter[str]()
    for survey in planned.surveys:
        room[survey.zone] += 0 if survey.is_rewound else survey.room_bytes
    if short := sorted(zone for zone, free in room.items() if 0 < free < planned.bytes_needed):
        yield (
            f"The copies need {planned.bytes_needed:,} bytes in each zone, beside their sources, "
            f"and {some(short)} has less room. Add pods, grow the volumes, or purge kept tables."
        )


def lacks_data(table: TablePlan) -> bool:
    """Return whether a table that has served is left out."""
    return table.serves and table.outcome is Outcome.LEFT_OUT and table.table.status != "CREATING"


def _left_out(tables: Sequence[TablePlan]) -> Iterator[str]:
    if keyless := [table.table.name for table in tables if table.lacks_key]:
        yield (
            f"The survivors of {some(keyless)} lack their encryption key. Bring that back. If it "
            "is gone for good, --accept-empty goes on without these tables."
        )
    if partial := [table.table.name for table in tables if not table.lacks_key]:
        yield (
            f"Part of {some(partial)} has no surviving replica. Bring a lost node back, or restore "
            "from the archive. With --accept-empty the rest is copied, without that part's items."
        )


def warnings(planned: Plan, archived: Mapping[str, float] | None) -> Iterator[str]:
    """`archived` has the archive's latest time by TableId, or is None if it cannot be read."""
    if planned.given_up:
        yield (
            f"ALL writes to the result of recovery {planned.given_up[-1]} are given up. Restart "
            "the supervisors and gateways, or `stator local`, which still wait for its nodes."
        )
    if planned.scope is Scope.POOL:
        yield (
            "The control store may lack recent changes of users, keys, policies and other "
            "settings. Repeat them afterwards, first of all those that took access away. Running "
            "jobs end, and client tokens are forgotten."
        )
        if earlier := {stored.plan_id for _, stored in acceptance.final_seals(planned.others)}:
            yield f"Accepting its result also deletes the sources of {some([*earlier])}."
    if planned.scope is Scope.TABLES or planned.accepts_empty:
        yield from _left_out([each for each in planned.tables if lacks_data(each)])
    left_out = (table for table in planned.tables if table.outcome is Outcome.LEFT_OUT)
    if names := [table.table.name for table in left_out if not lacks_data(table)]:
        yield f"These deleted or unfinished tables cannot be read, and are left out: {some(names)}."
    if names := [table.table.name for table in planned.copied if table.gaps]:
        yield f"Part of {some(names)} has no surviving replica, and loses ALL its items."
    if planned.copied:
        yield (
            "A transaction after the times shown may be applied only in part. Those of which a "
            "trace is left are listed afterwards. Time to live and triggers stay off."
        )
    yield from _of_archive(planned.copied, archived)
    if names := [table.table.name for table in planned.copied if table.table.replication]:
        yield (
            f"The copies of the global tables {some(names)} get other names. Refill the replicas "
            "from their other Regions afterwards."
        )
    if any(named.name == TOKENS_NAME for named in planned.losses):
        yield "Client tokens of the last ten minutes may be forgotten."
    if rewound := [survey.node_id for survey in planned.surveys if survey.is_rewound]:
        yield (
            f"The volumes of {some(rewound)} were put back from copies. Each range is read from "
            "the newest volume, without the writes that older ones have taken since they came "
            "back. To keep those instead, stop the newest node. To get all tables as of one "
            "instant, restore the pool from the archive."
        )


def _of_archive(tables: Sequence[TablePlan], archived: Mapping[str, float] | None) -> Iterator[str]:
    if not (tables := [table for table in tables if table.table.recovery_days]):
        return
    if archived is None:
        yield "The archive cannot be read, so it may have later writes than the survivors."
        return
    newer = [
        table.table.name
        for table in tables
        if archived.get(table.table.table_id, 0) > missing_since(table.table, table.sources)
    ]
    if newer:
        yield (
            f"The archive reaches further than the survivors for {some(newer)}. If clients wrote "
            "in between, restore those times with `stator archive restore`, now or afterwards."
        )


def missing_since(table: Table, sources: Iterable[Source]) -> float:
    """Return the time from which a table's writes may be missing, or 0 for the beginning."""
    return 0.0 if table.is_being_filled else min(source.seconds for source in sources)


def of_plan(planned: Plan, archived: Mapping[str, float] | None) -> Json:
    """Return the answer of StatorDescribeQuorumLoss."""
    nodes = max(1, planned.nodes_needed)
    size = sum(table.size * (1 + len(table.table.global_indexes)) for table in planned.copied)
    others = [_with_other_pools(survey, planned) for survey in planned.others]
    needs = {
        "Nodes": nodes if planned.scope is Scope.POOL else 0,
        "Bytes": planned.bytes_needed,
        "Seconds": SECONDS_MIN + size // (BYTES_PER_CORE_SECOND * nodes),
    }
    return {
        "PlanId": planned.plan_id,
        "Scope": planned.scope,
        "LostNodes": [
            {"NodeId": node.node_id, "Zone": node.zone, "Pod": node.pod}
            for node in planned.lost_nodes
        ],
        "Partitions": [_partition(named, planned) for named in planned.losses],
        "Tables": [_table(table, planned.plan_id, archived or {}) for table in planned.tables],
        "Needs": needs,
        "Warnings": list(warnings(planned, archived)) if planned.scope is not Scope.NONE else [],
        "Obstacles": list(obstacles(planned)),
        "Recoveries": _without_old(statuses([*planned.surveys, *others]).values()),
    }


def _with_other_pools(former: Survey, planned: Plan) -> Survey:
    """Keep of a former pool's recoveries those that the present supervisor does not tell of."""
    own = recovery.plan_id_of(planned.surveys[0].incarnation)
    kept = (each for each in former.recoveries if each.scope is Scope.POOL and each.plan_id != own)
    return replace(former, recoveries=tuple(kept))


def _table(planned: TablePlan, plan_id: str, archived: Mapping[str, float]) -> Json:
    table = planned.table
    shown = {
        "Name": table.name,
        "TableId": table.table_id,
        "Becomes": copies.name_of_copy(table, plan_id),
        "Outcome": planned.outcome,
        "Bytes": planned.size,
        "MissingSince": missing_since(table, planned.sources) or None,
    }
    return shown | (
        {"ArchivedUntil": archived[table.table_id]} if table.table_id in archived else {}
    )


def _partition(named: NamedLoss, planned: Plan) -> Json:
    hashes, survivor = named.loss.range, named.loss.survivor
    since = milliseconds_of(survivor.applied_until) / 1000 if survivor else 0
    if _is_refilled(named):
        outcome = "REFILLED"
    elif survivor is not None:
        outcome = "RECOVERED" if _is_read(named) else "SURVIVOR_STOPPED"
    else:
        is_copied = any(table.table is named.table for table in planned.copied)
        outcome = "EMPTIED" if is_copied else "NO_SURVIVOR"
    return {
        "Name": named.name,
        "Range": [f"{hashes.start:017x}", f"{hashes.last_hash + 1:017x}"],
        "Outcome": outcome,
        "PartitionId": named.loss.partition_id,
        "Survivor": survivor and survivor.node_id,
        "MissingSince": since or None,
    }


def _is_read(named: NamedLoss) -> bool:
    survivor = named.loss.survivor
    return survivor is not None and survivor.condition is Condition.WHOLE


def _is_refilled(named: NamedLoss) -> bool:
    is_index = named.table is not None and named.identifier != named.table.identifier
    return is_index or named.name == TOKENS_NAME


def status(confirmed: Recovery, state: State, message: str | None = None) -> Json:
    """Describe a recovery of which nothing is copied yet. Its job adds to that."""
    shown = {
        "PlanId": confirmed.plan_id,
        "Scope": confirmed.scope,
        "State": state,
        "ConfirmedAt": confirmed.confirmed_at,
        "ConfirmedBy": confirmed.confirmed_by,
        "Percent": 0,
        "Items": 0,
        "Bytes": 0,
        "Tables": [],
        "Notes": [],
        "DoubtfulItems": [],
        "DamagedItems": [],
    }
    return shown | ({"Message": message} if message else {})


def without_keys(shown: Json) -> Json:
    lists = "DoubtfulItems", "DamagedItems"
    return shown | {name: [item | {"Key": ""} for item in shown[name]] for name in lists}


def statuses(surveys: Sequence[Survey]) -> dict[str, Json]:
    """Return each recovery's status: a supervisor's last word, unless the seals know better."""
    told = sorted((entry for survey in surveys for entry in survey.statuses), key=lambda e: -e[1])
    found = {shown["PlanId"]: shown for shown, _ in told}
    ages = {shown["PlanId"]: age for shown, age in told}
    stored = recovery.furthest(copy for survey in surveys for copy in survey.recoveries)
    for plan_id, confirmed in stored.items():
        shown = found.get(plan_id, status(confirmed, State.COPYING))
        if confirmed.has_ended and shown["State"] != State.RECOVERED:
            shown = shown | {"State": State(confirmed.seal)}
        elif confirmed.seal is Seal.ACCEPTED:
            shown = shown | {"State": State.ACCEPTED}
        elif acceptance.is_orphan(confirmed, surveys):
            shown = shown | {"State": State.RECOVERED, "Message": acceptance.ORPHANED}
        elif shown["State"] == State.COPYING and succession.is_outdated(confirmed, surveys):
            shown = shown | {"Message": succession.OUTDATED}
        elif shown["State"] == State.COPYING and ages.get(plan_id, TOLD_SECONDS) >= TOLD_SECONDS:
            shown = shown | {"Message": NO_SUPERVISOR}
        found[plan_id] = shown
    return found


def _without_old(found: Iterable[Json]) -> list[Json]:
    ordered = sorted(found, key=lambda shown: shown["ConfirmedAt"])
    ended = [shown for shown in ordered if shown["State"] in (State.ACCEPTED, State.CANCELLED)]
    return [shown for shown in ordered if shown not in ended[:-1]]
