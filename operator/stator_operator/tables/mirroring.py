"""Writes into a Table what has happened to its table: a change, or its deletion.

Invariant: the write that mirrors a value also marks it as mirrored, so the pool never takes it for
an edit. Objects are changed by their version and not by server-side apply, which cannot take away
what another field manager has set, such as an index that kubectl applied.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.operator_api.specs import parts
from stator_core.features.operator_api.specs.table_objects import spec_of_body
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.kinds import Object
from stator_operator.tables.last_seen import noting
from stator_operator.tables.object import FINALIZER, SupervisorEntry, table_object
from stator_operator.tables.revisions import seen_mirrored, why_outdated
from stator_operator.tables.spec_merging import spec_patch


def mirror_patch(body: Object, entry: SupervisorEntry, before: Object, after: Object) -> Object:
    """Return the patch of a Table for its table's change, which is empty if it has that already."""
    patch = spec_patch(body["spec"], spec_of_body(before), spec_of_body(after))
    if not patch:
        return {}
    written = parts.digests(after, parts.changed_parts(before, after))
    return {"spec": patch} | noting(body, seen_mirrored(table_object(body), entry, written))


async def follow_deletion(api: KubernetesApi, body: Object, entry: SupervisorEntry) -> None:
    """Delete the Table of a deleted table, as if its policy had been Delete. Raises ApiError.

    The policy changes last, so that no object lives on with one that nobody gave it.
    """
    table = table_object(body)
    backups_follow = table.deletes_backups and not why_outdated(table, entry)
    metadata = noting(body, replace(table.seen, backups_follow=backups_follow)).get("metadata", {})
    if not table.is_ending:
        metadata["finalizers"] = [*table.other_finalizers, FINALIZER]
    await api.merge_if_unchanged(body, {"metadata": metadata})
    await api.delete("Table", table.namespace, table.name, table.uid)
    if not table.deletes_items:
        patch = {"metadata": {"uid": table.uid}, "spec": {"deletionPolicy": "Delete"}}
        await api.merge("Table", table.namespace, table.name, patch)
