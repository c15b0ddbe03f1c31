"""What to do next for a Table: from its object, its namesakes and its pool to actions. Pure.

In: `ObservedTable`. Out: actions, to be carried out in their order, or the reason why nothing is
done. Called again and again; whoever carries the actions out may stop between any two of them.
Invariants: items are deleted for an object that is being deleted, whose policy says so, and whose
table it is; no table changes hands while the object that it belongs to is there; of two objects
with one table name in a namespace the first stays, unless it is a placeholder.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.pools.planning.actions import Apply, Waiting
from stator_operator.resources.custom_resource import controller_reference
from stator_operator.tables.evidence import (
    BackupsFollowTable,
    TableObjectDeleted,
    backups_follow_table,
    table_object_deleted,
)
from stator_operator.tables.object import FINALIZER, SupervisorEntry, TableObject, creation_order


@dataclass(frozen=True, slots=True)
class ObservedTable:
    """What there is. `namesakes`: other objects of the namespace with the same table name.

    `pool_uid`: of the pool, None: there is none; `pool_owner`: of the object whose own pool it is,
    empty for a pool that tables share. `entry`: what the pool's supervisor says; None: nobody
    answers. `lodgers`: other tables in a pool of its own, of a table that is to go.
    `refusal`: why the pool does not give this name to the namespace. `credentials`: the state of
    a team's Secret, if it is known.
    """

    table: TableObject
    namesakes: tuple[TableObject, ...] = ()
    pool_uid: str | None = None
    pool_owner: str = ""
    entry: SupervisorEntry | None = None
    lodgers: tuple[str, ...] = ()
    refusal: Waiting | None = None
    credentials: Condition | None = None
    is_pool_left: bool = False  # by an earlier Table: see `pools/left_pools.py`


@dataclass(frozen=True, slots=True)
class SetFinalizers:
    """Have the object have these, and no others."""

    finalizers: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PutTable:
    """Tell the supervisor what is wanted. `replaces`: the object before, which is gone."""

    replaces: str | None = None


@dataclass(frozen=True, slots=True)
class DeleteTable:
    """Tell the supervisor that table and items are to go."""

    evidence: TableObjectDeleted


@dataclass(frozen=True, slots=True)
class DeleteBackups:
    """Delete the backups of a table that is gone. Those of other tables of its name stay."""

    evidence: BackupsFollowTable


@dataclass(frozen=True, slots=True)
class LeavePool:
    """Stop owning the table's own pool, which goes by itself when it keeps the table no longer."""


@dataclass(frozen=True, slots=True)
class TakePool:
    """Become the owner of the pool that an earlier Table of this name has left."""


@dataclass(frozen=True, slots=True)
class RemovePlaceholder:
    """Delete the object that the operator created for an undeleted table. It retains the items."""

    name: str
    uid: str


Action = (
    Apply
    | RemovePlaceholder
    | SetFinalizers
    | PutTable
    | DeleteTable
    | DeleteBackups
    | LeavePool
    | TakePool
)


@dataclass(frozen=True, slots=True)
class TablePlan:
    actions: tuple[Action, ...] = ()
    waiting: Waiting | None = None


def plan(observed: ObservedTable) -> TablePlan:
    """What to do now."""
    if observed.refusal is not None:  # Whatever becomes of the object, the items stay.
        return TablePlan(_without_finalizer(observed.table), observed.refusal)
    if observed.table.is_ending:
        return _ending(observed)
    first = _first(observed)
    if first is not None:
        if first.is_placeholder and first.pool == observed.table.pool and not first.deletes_items:
            waiting = Waiting("Deleting", f"the placeholder Table {first.name} is being removed")
            return TablePlan((RemovePlaceholder(first.name, first.uid),), waiting)
        return TablePlan(_without_finalizer(observed.table), _name_in_use(observed.table, first))
    table = observed.table
    actions: list[Action] = []
    has_pool = observed.pool_uid is not None
    if table.storage is not None:
        if observed.is_pool_left:
            actions.append(TakePool())
        elif has_pool and observed.pool_owner != table.uid:
            return TablePlan(waiting=_pool_taken(table))
        actions.append(Apply(own_pool(table)))
    elif observed.pool_owner:
        return TablePlan(waiting=_pool_of_another(table))
    if not has_pool:
        return TablePlan(tuple(actions), _no_pool(table))
    if observed.entry is None:
        return TablePlan(tuple(actions), supervisor_away(table.pool))
    # Before the table is made: so no object with this policy goes without its items.
    wanted = (*table.other_finalizers, FINALIZER) if table.deletes_items else table.other_finalizers
    if wanted != table.finalizers:
        actions.append(SetFinalizers(wanted))
    entry = observed.entry
    if entry.object_uid == table.uid and entry.generation >= table.generation:
        return TablePlan(tuple(actions))
    replaces = entry.object_uid if entry.object_uid != table.uid else None
    return TablePlan((*actions, PutTable(replaces)))


def own_pool(table: TableObject) -> Object:
    """The pool of a table with storage of its own."""
    metadata = {
        "name": table.pool,
        "namespace": table.namespace,
        "labels": naming.selector(table.pool, "pool") | naming.MANAGED_BY_US,
        "ownerReferences": [controller_reference("Table", table.name, table.uid)],
    }
    return new_object("StoragePool", metadata, spec=table.storage)


def supervisor_away(pool: str) -> Waiting:
    """Nobody steers the pool at this moment."""
    return Waiting("SupervisorAway", f"the supervisor of pool {pool} does not answer")


def _ending(observed: ObservedTable) -> TablePlan:
    """What is left to do before the object may go."""
    table, entry = observed.table, observed.entry
    if not table.has_finalizer:
        return TablePlan()
    go = TablePlan(_without_finalizer(table))
    if not table.deletes_items:
        return go
    if observed.pool_uid is None:
        return go  # Nobody could delete now; whoever took the pool away left its volumes.
    if table.storage is not None and observed.pool_owner != table.uid:
        return go
    if entry is None:
        return TablePlan(waiting=supervisor_away(table.pool))
    if evidence := table_object_deleted(table, entry):
        items_go = Waiting("ItemsGo", "the table's items are being deleted")
        return TablePlan((DeleteTable(evidence),), items_go)
    # The table is gone, or it never was this object's.
    of_backups = backups_follow_table(table, entry)
    backups = () if of_backups is None else (DeleteBackups(of_backups),)
    # A table that is still there is not this object's, so the volumes that hold it must stay.
    if table.storage is None or entry.description is not None:
        return TablePlan((*backups, *go.actions))
    if observed.lodgers:
        return TablePlan(waiting=_pool_in_use(observed))
    return TablePlan((*backups, LeavePool(), *go.actions))


def _first(observed: ObservedTable) -> TableObject | None:
    """The object that has the name before this one; None: this one has it."""
    table, entry = observed.table, observed.entry
    owner = None if entry is None else entry.object_uid
    if owner == table.uid:
        return None
    for namesake in observed.namesakes:
        if namesake.uid == owner:
            return namesake
    older = [each for each in observed.namesakes if creation_order(each) < creation_order(table)]
    return min(older, key=creation_order, default=None)


def _without_finalizer(table: TableObject) -> tuple[SetFinalizers, ...]:
    if not table.has_finalizer:
        return ()
    return (SetFinalizers(table.other_finalizers),)


def _name_in_use(table: TableObject, first: TableObject) -> Waiting:
    return Waiting(
        "NameInUse",
        f"Table {first.name} has the tableName {table.table_name} already: a namespace has one"
        " table of a name; give this one another tableName, or delete one of them",
    )


def _pool_taken(table: TableObject) -> Waiting:
    return Waiting(
        "NameTaken",
        f"StoragePool {table.pool} belongs to somebody else and is left alone: give this Table"
        " another name, or name the pool in spec.pool instead of storage",
    )


def _pool_of_another(table: TableObject) -> Waiting:
    return Waiting(
        "PoolIsOwn",
        f"StoragePool {table.pool} is another Table's own: recreate the Table with a pool that"
        " tables share, or with storage of its own",
    )


def _pool_in_use(observed: ObservedTable) -> Waiting:
    names = ", ".join(observed.lodgers)
    return Waiting(
        "PoolInUse",
        f"pool {observed.table.pool} holds other tables: {names}: delete them first, or set"
        " deletionPolicy to Retain",
    )


def _no_pool(table: TableObject) -> Waiting:
    if table.storage is not None:
        return Waiting("PoolStarts", f"pool {table.pool} is being made")
    namespace, name = table.pool_name
    served = " that this operator serves" if table.is_of_team else ""
    return Waiting(
        "PoolUnknown",
        f"namespace {namespace} has no StoragePool {name}{served}: make it, or recreate the"
        " Table with the pool that is meant",
    )
