"""The planner: computes the next actions from the desired and the observed state.

In: a specification (tables, limits), an observation (nodes, replica reports, actions in flight) and
the time. Out: actions that may all be started now, in order of urgency, and the reasons why others
wait. The supervisor calls it in every round, and may carry the actions out in any order.

The rules are in `tables.py`, `replicas.py`, `leaders.py` and `splits.py`, and the limits that they
share in `ledger.py`. `decide` runs them in order of urgency. Invariant: the same input gives the
same plan, in whatever order nodes and reports are listed.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.engine.placement.leaders import (
    balance_leader,
    drain_leader,
    lead_with_store,
    part_leader,
)
from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.replicas import REPAIRS, Purpose, ReplicaRules
from stator_core.engine.placement.splits import (
    SplitRules,
    desired_moves,
    hot_halves,
    merge,
    unsplittable_keys,
)
from stator_core.engine.placement.tables import TableRules
from stator_core.engine.placement.types import (
    COPIES,
    CreatePartition,
    Decision,
    Observation,
    Specification,
    SplitPartition,
)
from stator_core.engine.placement.view import ClusterView, majority

KEYLESS = (
    "its table is deleted and its key is gone: it cannot move, and stays until the table is "
    "purged (`stator purge`) and its stream has expired"
)
NO_MAJORITY = (
    "its table is deleted, and it cannot move without a majority: bring its nodes back, or give "
    "up a kept table with `stator purge`"
)


def decide(specification: Specification, observation: Observation, now: float) -> Decision:
    """Return the actions to start, and the reasons why others wait.

    `now` is in seconds, on the clock of the observation's times.
    """
    view = ClusterView(specification, observation, now)
    ledger = Ledger(view)
    tables = TableRules(view, ledger, _next_partition_id(observation, specification))
    _plan_tables(tables, specification)
    lacking = _copies_lacking(view)
    partitions = [view.led[key] for key in sorted(lacking, key=lambda key: (-lacking[key], key))]
    partitions.sort(key=lambda each: view.tables[each.descriptor.table_identifier].is_deleted)
    replicas = ReplicaRules(view, ledger, desired_moves(view))
    for partition in partitions:
        if partition.is_moving:
            replicas.go_on(partition)
    for partition in partitions:
        for purpose in REPAIRS:
            replicas.begin(partition, purpose)
    for partition in partitions:
        replicas.drop_surplus(partition)
    for partition in partitions:
        if partition.partition_id not in ledger.touched:
            drain_leader(partition, view, ledger)
            lead_with_store(partition, view, ledger)
    splits = SplitRules(view, ledger, tables.next_partition_id)
    for partition in sorted(partitions, key=lambda p: (-view.heat[p.partition_id], p.partition_id)):
        splits.split(partition)
    for purpose in (Purpose.ZONE, Purpose.DRAIN, Purpose.SPACE):
        for partition in partitions:
            replicas.begin(partition, purpose)
    halves = hot_halves(partitions, view)
    for partition in halves:
        part_leader(partition, view, ledger)
    # While many partitions are being created, their coming leaders even the counts out.
    for partition in partitions if tables.creations <= len(view.nodes) else ():
        balance_leader(partition, view, ledger)
    for identifier in sorted(view.tables):
        merge(view.tables[identifier], view, ledger)
    for purpose, moved in ((Purpose.MERGE, partitions), (Purpose.APART, halves)):
        for partition in moved:
            replicas.begin(partition, purpose)
    replicas.balance(partitions)
    for node in view.nodes.values():
        tables.remove(node)
    lacks_copies = view.table_copies < COPIES or any(lacking.values()) or _has_unled_hashes(view)
    decision = ledger.decision(lacks_copies=lacks_copies)
    return replace(decision, unsplittable=tuple(unsplittable_keys(partitions, view)))


def _plan_tables(tables: TableRules, specification: Specification) -> None:
    view, ledger = tables.view, tables.ledger
    deleting = {key for key, table in view.tables.items() if table.status == "DELETING"}
    for identifier in sorted(deleting | specification.deleted_tables):
        tables.delete(identifier)
    staying = set(view.tables) - deleting
    for identifier in sorted(staying):
        tables.create(view.tables[identifier])
    for report in view.reports:
        if report.descriptor.table_identifier in staying:
            tables.clear_stray(report)
    known = set(view.tables) | specification.deleted_tables
    for partition in view.partitions.values():
        if partition.descriptor.table_identifier in specification.keyless_tables:
            ledger.skip(partition.subject, KEYLESS)
        elif partition.descriptor.table_identifier not in known:
            ledger.skip(partition.subject, "its table is unknown: it is left alone")
        elif (table := view.table_of(partition)) and table.is_deleted and table.status == "ACTIVE":
            if len(partition.members) < majority(len(partition.descriptor.voters)):
                ledger.skip(partition.subject, NO_MAJORITY)


def _copies_lacking(view: ClusterView) -> dict[int, int]:
    """Return how many good copies each partition lacks, for those that rules may act on."""
    return {
        key: max(0, table.replication - len(view.good_voters(partition)))
        for key, partition in view.led.items()
        if (table := view.table_of(partition)) is not None and table.status != "DELETING"
    }


def _has_unled_hashes(view: ClusterView) -> bool:
    made = (key for key, table in view.tables.items() if table.status in ("ACTIVE", "UPDATING"))
    return any(view.map_of(identifier).gaps() for identifier in made)


def _next_partition_id(observation: Observation, specification: Specification) -> int:
    """Return an id above every id that is in use, in flight or on record."""
    used = [observation.next_partition_id - 1]
    used += [report.descriptor.partition_id for report in observation.replicas]
    used += [d.partition_id for table in specification.tables for d in table.recorded]
    for flight in observation.in_flight:
        match flight.action:
            case SplitPartition():
                used.append(flight.action.child_id)
            case CreatePartition():
                used.append(flight.action.partition_id)
    return max(used) + 1
