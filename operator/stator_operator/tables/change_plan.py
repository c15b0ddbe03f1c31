"""Plans a client's change of a table: which object is created, patched or deleted for it. Pure.

In: a change request, as a supervisor tells of it (GET /v1/asks), the objects with that table name,
and whose the table is. Out: what to write, or the error that the client gets. Called by
`change_handler.py`, and again for the same request where the operator was killed in between: an
object that was made for a request carries its id, and a change that is in the object already is no
change.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypedDict

from stator_core.features.operator_api.specs.table_objects import spec_of_body, table_object_names
from stator_core.model.tables.status import IN_USE
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.tables.object import (
    CHANGE_REQUEST_ANNOTATION,
    OWN_LABELS,
    creation_order,
    table_object,
)
from stator_operator.tables.spec_merging import spec_patch


class ChangeRequest(TypedDict):
    """A client's request. `before` is None if there is no table, `after` if it is to be deleted."""

    id: str
    operation: str
    name: str  # of the table
    before: Object | None
    after: Object | None


@dataclass(frozen=True, slots=True)
class MakeObject:
    """Make one of these, the first whose name is free."""

    bodies: tuple[Object, ...]


@dataclass(frozen=True, slots=True)
class PatchObject:
    """Patch the object with the change. The patch is empty if the object has it already."""

    found: Object
    patch: Object


@dataclass(frozen=True, slots=True)
class DeleteObject:
    """Delete the object, and with it the items."""

    found: Object


@dataclass(frozen=True, slots=True)
class ReleaseObject:
    """Let an object go whose table is gone, by this patch; then decide again."""

    found: Object
    patch: Object


@dataclass(frozen=True, slots=True)
class RemoveObject:
    """Delete the operator's own object of a table that has vanished; then decide again."""

    found: Object


@dataclass(frozen=True, slots=True)
class DeleteBare:
    """Delete a table that has no object. `object_uid` is that of its last object."""

    object_uid: str


@dataclass(frozen=True, slots=True)
class RefuseChange:
    """Answer the client with DynamoDB's error."""

    error: str
    message: str


Decision = (
    MakeObject
    | PatchObject
    | DeleteObject
    | ReleaseObject
    | RemoveObject
    | DeleteBare
    | RefuseChange
)


def decide(
    ask: ChangeRequest, found: list[Object], owner_uid: str | None, namespace: str, pool: str
) -> Decision:
    """Decide what to do for a request.

    `found` are the objects with this table name, and `owner_uid` is that of the table's owner.
    """
    if ask["before"] is None:
        return _creation(ask, found, namespace, pool)
    # An object in another pool stands for another table, whose items would go with it.
    owner = _owner([each for each in found if table_object(each).pool == pool], owner_uid)
    if owner is None:
        if ask["after"] is None:
            return DeleteBare(owner_uid or "")
        if found:
            message = f"{IN_USE}: A Table of another pool has this name: {ask['name']}"
            return RefuseChange("ResourceInUseException", message)
        # A table without an object gets one when somebody changes it.
        return MakeObject(table_bodies(ask["after"], namespace, pool, ask["id"]))
    if ask["after"] is None:
        return DeleteObject(owner)
    if table_object(owner).is_ending:
        message = f"{IN_USE}: Table is being deleted: {ask['name']}"
        return RefuseChange("ResourceInUseException", message)
    patch = spec_patch(owner["spec"], spec_of_body(ask["before"]), spec_of_body(ask["after"]))
    return PatchObject(owner, patch)


def table_bodies(table: Object, namespace: str, pool: str, ask_id: str = "") -> tuple[Object, ...]:
    """Return the object for a table that has none, under each name that it may have."""
    spec = {**spec_of_body(table), "pool": pool}
    metadata: Object = {"namespace": namespace, "labels": dict(OWN_LABELS)}
    if ask_id:
        metadata["annotations"] = {CHANGE_REQUEST_ANNOTATION: ask_id}
    names = dict.fromkeys(table_object_names(table["TableName"]))
    return tuple(new_object("Table", {"name": name, **metadata}, spec=spec) for name in names)


def _creation(ask: ChangeRequest, found: list[Object], namespace: str, pool: str) -> Decision:
    for each in found:
        table = table_object(each)
        if table.change_request_id == ask["id"]:
            return PatchObject(each, {})
        has_more_to_do = table.storage is not None or table.deletes_backups
        if table.is_ending and table.has_finalizer and table.pool == pool and not has_more_to_do:
            # The client has seen the table go before the object's reconcile has.
            return ReleaseObject(each, {"metadata": {"finalizers": list(table.other_finalizers)}})
        if table.expects_table and table.pool == pool and not table.is_ending:
            is_operators = each["metadata"].get("labels", {}).items() >= OWN_LABELS.items()
            if is_operators and not (table.must_exist or has_more_to_do):
                return RemoveObject(each)  # Clients manage this table, and one asks for it again.
            text = f"Table {table.name} waits for its missing table: see its condition Accepted"
            return RefuseChange("ResourceInUseException", text)
    if found:
        return RefuseChange("ResourceInUseException", f"Table already exists: {ask['name']}")
    assert ask["after"] is not None
    return MakeObject(table_bodies(ask["after"], namespace, pool, ask["id"]))


def _owner(found: list[Object], uid: str | None) -> Object | None:
    """Return the object that owns the table or, if that is gone, the oldest that wants it."""
    for each in found:
        if each["metadata"]["uid"] == uid:
            return each
    return min(found, key=lambda each: creation_order(table_object(each)), default=None)
