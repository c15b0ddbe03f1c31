"""What to do next for a Table: from its object, its namesakes and its pool to actions. Pure.

In: `ObservedTable`. Out: actions, to be carried out in their order, or the reason why nothing is
done. Called again and again; whoever carries the actions out may stop between any two of them.
Invariants: items are deleted for an object that is being deleted, whose policy says so, and whose
table it is, unless another object wants them; no table changes hands while the object that it
belongs to is there; of two objects with one table name in a namespace the first stays, unless it is
a placeholder.
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_operator.kubernetes.conditions import Condition
from stator_operator.pools.planning.actions import Apply, Waiting
from stator_operator.tables.evidence import (
    BackupsFollowTable,
    TableObjectDeleted,
    backups_follow_table,
    table_object_deleted,
)
from stator_operator.tables.object import FINALIZER, SupervisorEntry, TableObject, creation_order
from stator_operator.tables.own_pools import own_pool
from stator_operator.tables.revisions import (
    follows_deletion,
    is_behind,
    is_sent,
    missing_storage,
    missing_table,
    why_outdated,
)


@dataclass(frozen=True, slots=True)
class ObservedTable:
    """The observed state of a Table.

    `namesakes` are the other objects of the namespace with the same table name. `pool_uid` is None
    if there is no pool. `pool_owner` is the uid of the Table that owns the pool, or empty if tables
    share it. `entry` is what the pool's supervisor says, or None if nobody answers. `lodgers` are
    the other tables in the own pool of a table that is being deleted. `refusal` is why the pool
    does not give this name to the namespace. `credentials` is the state of a team's Secret, if it
    is known.
    """

    table: TableObject
    namesakes: tuple[TableObject, ...] = ()
    pool_uid: str | None = None
    pool_owner: str = ""
    entry: SupervisorEntry | None = None
    lodgers: tuple[str, ...] = ()
    refusal: Waiting | None = None
    credentials: Condition | None = None
    may_take_pool: bool = False  # from an earlier Table: see `own_pools.py`
    earlier_pool: str = ""  # where its table lies, if it has storage and lacks its pool
    has_foreign_prefix: bool = False  # The pool's own table has a team's prefix.
    may_be_renamed: bool = False  # It was only just deleted, so a successor may be on its way.
    may_be_unprotected: bool = False  # Likewise, whoever deleted it may yet end its protection.


@dataclass(frozen=True, slots=True)
class SetFinalizers:
    """Set the object's finalizers to exactly these."""

    finalizers: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class PutTable:
    """Send the spec to the supervisor. `replaces` is the uid of an earlier object that is gone."""

    replaces: str | None = None


@dataclass(frozen=True, slots=True)
class MirrorTable:
    """Write into the object what others have changed of its table."""


@dataclass(frozen=True, slots=True)
class FollowDeletion:
    """Delete the object, because a client or another Region has deleted its table."""


@dataclass(frozen=True, slots=True)
class DeleteTable:
    """Tell the supervisor that table and items are to go."""

    evidence: TableObjectDeleted


@dataclass(frozen=True, slots=True)
class RetainTable:
    """Tell the supervisor that the table stays. `releases`: it loses its owner."""

    releases: bool = False


@dataclass(frozen=True, slots=True)
class UsePool:
    """Note in a renamed Table which pool is its own."""

    name: str


@dataclass(frozen=True, slots=True)
class DeleteBackups:
    """Delete the backups of a table that is gone. Those of other tables of its name stay."""

    evidence: BackupsFollowTable


@dataclass(frozen=True, slots=True)
class LeavePool:
    """Stop owning the table's own pool, which goes by itself when it keeps the table no longer."""


@dataclass(frozen=True, slots=True)
class TakePool:
    """Become the owner of the pool that an earlier Table has had."""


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
    | MirrorTable
    | FollowDeletion
    | DeleteTable
    | DeleteBackups
    | LeavePool
    | TakePool
    | UsePool
    | RetainTable
)


@dataclass(frozen=True, slots=True)
class TablePlan:
    actions: tuple[Action, ...] = ()
    waiting: Waiting | None = None


def plan(observed: ObservedTable) -> TablePlan:
    """Return what to do now for a Table."""
    if observed.refusal is not None:  # Whatever becomes of the object, the items stay.
        return TablePlan(_without_finalizer(observed.table), observed.refusal)
    is_followed = observed.table.is_ending and observed.table.deletes_items
    if observed.entry and follows_deletion(observed.table, observed.entry) and not is_followed:
        return TablePlan((FollowDeletion(),), Waiting("Deleting", "its table has been deleted"))
    if observed.table.is_ending:
        return _ending(observed)
    if (name := observed.earlier_pool) not in ("", observed.table.pool):
        return TablePlan((UsePool(name),), Waiting("PoolStarts", f"pool {name} is taken over"))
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
        if not (has_pool or observed.earlier_pool) and (missing := missing_storage(table)):
            return TablePlan(waiting=missing)
        if observed.may_take_pool:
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
    sending = _sending(observed, observed.entry)
    return TablePlan((*actions, *sending.actions), sending.waiting)


def policy_of_claims(observed: ObservedTable, planned: TablePlan) -> str | None:
    """Return what the claims of a Table's own pool must say before the plan is carried out.

    They outlive the Table. So they say Delete only while the finalizer makes sure that the operator
    sees the Table's last policy. None leaves them as they are.
    """
    table = observed.table
    if table.storage is None:
        return None
    stays = planned.waiting is not None and planned.waiting.reason == "TableRetained"
    deletes = table.deletes_items and table.has_finalizer and not stays
    if observed.pool_owner == table.uid:
        return "Delete" if deletes else "Retain"
    # A deletion in the foreground takes the pool first, and one that orphans it takes its owner.
    return "Retain" if table.has_finalizer and not (deletes or observed.pool_owner) else None


def _sending(observed: ObservedTable, entry: SupervisorEntry) -> TablePlan:
    """Plan the sending of the spec, for an object that has its pool and the table's name."""
    table = observed.table
    # Before the table is made: so no object with this policy goes without its items.
    is_held = table.deletes_items or observed.has_foreign_prefix
    wanted = (*table.other_finalizers, FINALIZER) if is_held else table.other_finalizers
    actions = () if wanted == table.finalizers else (SetFinalizers(wanted),)
    if missing := missing_table(table, entry):
        return TablePlan(actions, missing)
    if is_sent(table, entry):
        return TablePlan((*actions, MirrorTable()) if entry.mirror else actions)
    if entry.table_status == "DELETING":
        return TablePlan(actions, Waiting("Deleting", f"table {table.table_name} is being deleted"))
    is_another = table.expects_table and entry.table_id != (table.seen.table_id or table.table_id)
    if entry.table_status == "CREATING" and is_another:  # A restore may yet add settings, or fail.
        return TablePlan(actions, Waiting("Postponed", f"table {table.table_name} is CREATING"))
    replaces = entry.object_uid if entry.object_uid != table.uid else None
    return TablePlan((*actions, PutTable(replaces)))


def supervisor_away(pool: str) -> Waiting:
    """Return the reason to wait while the pool's supervisor does not answer."""
    return Waiting("SupervisorAway", f"the supervisor of pool {pool} does not answer")


def _ending(observed: ObservedTable) -> TablePlan:
    """Plan what is left to do before a deleted object may go."""
    table, entry = observed.table, observed.entry
    if not table.has_finalizer:
        return TablePlan()
    go = TablePlan(_without_finalizer(table))
    if not table.deletes_items:
        releases = observed.has_foreign_prefix and _successor(observed) is None
        if releases and observed.may_be_renamed:
            text = "the table is handed over in a few seconds, unless another Table names it"
            return TablePlan(waiting=Waiting("Deleting", text))
        return TablePlan((*_retaining(observed, releases=releases), *go.actions))
    if observed.pool_uid is None:
        return go  # Nobody could delete now; whoever took the pool away left its volumes.
    if table.storage is not None and observed.pool_owner != table.uid:
        return go
    if entry is None:
        return TablePlan(waiting=supervisor_away(table.pool))
    if evidence := table_object_deleted(table, entry):
        return _deleting(observed, entry, evidence)
    # The table is gone, or it never was this object's.
    of_backups = backups_follow_table(table, entry)
    backups = () if of_backups is None else (DeleteBackups(of_backups),)
    # A table that is still there is not this object's, so the volumes that hold it must stay.
    if entry.description is not None:
        return TablePlan((*backups, *go.actions), _retained(table, "it is not this Table's"))
    if table.storage is None:
        return TablePlan((*backups, *go.actions))
    if observed.lodgers:
        return TablePlan(waiting=_pool_in_use(observed))
    return TablePlan((*backups, LeavePool(), *go.actions))


def _deleting(
    observed: ObservedTable, entry: SupervisorEntry, evidence: TableObjectDeleted
) -> TablePlan:
    """Delete the object's table, or let the object go without it."""
    table = observed.table
    if entry.table_status not in (None, "DELETING"):
        if why := _why_retained(observed, entry):
            leaving = () if table.storage is None else (LeavePool(),)
            actions = *_retaining(observed), *leaving, *_without_finalizer(table)
            return TablePlan(actions, _retained(table, why))
        if table.is_protected:
            text = (
                "the table is protected against deletion: set spec.deletionProtectionEnabled to"
                " false within half a minute, or this Table goes and the table stays"
            )
            return TablePlan(waiting=Waiting("StepRefused", text))
        if observed.may_be_renamed:
            text = "the table is deleted in a few seconds, unless another Table names it"
            return TablePlan(waiting=Waiting("ItemsGo", text))
    items_go = Waiting("ItemsGo", "the table's items are being deleted")
    return TablePlan((DeleteTable(evidence),), items_go)


def _why_retained(observed: ObservedTable, entry: SupervisorEntry) -> str | None:
    if successor := _successor(observed):
        return f"Table {successor.name} names it too"
    if entry.is_deleting:
        return entry.why_kept or "it was protected against deletion, or may have been the last copy"
    if observed.table.is_protected and not observed.may_be_unprotected:
        return "it is protected against deletion"
    return why_outdated(observed.table, entry)


def _successor(observed: ObservedTable) -> TableObject | None:
    return next((each for each in observed.namesakes if not each.is_ending), None)


def _retaining(observed: ObservedTable, *, releases: bool = False) -> tuple[RetainTable, ...]:
    table, entry = observed.table, observed.entry
    if entry is None or entry.object_uid != table.uid:
        return ()
    return (RetainTable(releases and not is_behind(table, entry)),)


def _retained(table: TableObject, why: str) -> Waiting:
    return Waiting(
        "TableRetained",
        f"table {table.table_name} stays, because {why}. A Table with its tableName takes it over,"
        " and DeleteTable deletes it",
    )


def _first(observed: ObservedTable) -> TableObject | None:
    """Return the object that has a prior claim to the table's name, or None if this one has it."""
    table, entry = observed.table, observed.entry
    owner = observed.pool_owner if entry is None else entry.object_uid
    holder = None if entry is None else entry.holder.name
    for each in (table, *observed.namesakes):
        if each.uid == owner or (each.name, each.pool) == (holder, table.pool):
            return None if each is table else each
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
