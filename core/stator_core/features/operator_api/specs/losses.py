"""Finds what a spec would destroy of a table, and takes those changes out of the spec.

A spec that Kubernetes has restored may be older than its table. Nobody has then asked to delete
what the table gained in between.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from stator_core.features.capacity.scaling import specs
from stator_core.features.operator_api.specs.desired_table import (
    RECOVERY,
    TIME_TO_LIVE,
    DesiredTable,
)
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin
from stator_core.features.operator_api.specs.table_objects import (
    desired_body,
    spec_of_body,
    used_definitions,
)
from stator_core.features.operator_api.specs.table_steps import dropped_indexes
from stator_core.json_types import Members
from stator_core.model.tables.table import Table

# These texts are stored, and each completes "the spec would".
_INDEX: Final = "delete index "
STREAM: Final = "end the stream"
HISTORY: Final = "drop history of point-in-time recovery"
EXPIRY: Final = "expire items by a time to live that is off"
PROTECTION: Final = "end the deletion protection"
DELETION: Final = "change deletionPolicy or backupsDeletionPolicy to Delete"
_MEMBERS: Final = {
    STREAM: "StreamSpecification",
    HISTORY: RECOVERY,
    EXPIRY: TIME_TO_LIVE,
    PROTECTION: "DeletionProtectionEnabled",
}


def losses(
    desired: DesiredTable, present: DesiredTable, table: Table, *, is_restored: bool = False
) -> list[str]:
    """Return what the desired state would destroy of a table.

    `present` describes the table, with the change that a client is waiting for.

    A table's first time to live is no loss. A restored pool cannot tell whether it is the first.
    """
    found = [_INDEX + name for name in dropped_indexes(desired, present)]
    if table.replication is None and _view(present) not in (None, _view(desired)):
        found.append(STREAM)
    if desired.recovery_days is not None and desired.recovery_days < table.recovery_days:
        found.append(HISTORY)
    had_one = is_restored or table.time_to_live is not None
    if had_one and desired.expires_by not in (None, present.expires_by):
        found.append(EXPIRY)
    return found


def lost_safeguards(
    desired: DesiredTable, present: DesiredTable, claim: Claim, holder: Holder
) -> list[str]:
    """Return how an old copy would make a deletion easier, such as its own pruning."""
    found = []
    if present.create.deletion_protection and not desired.create.deletion_protection:
        found.append(PROTECTION)
    if claim.deletes > holder.deletes_with(claim.name):
        found.append(DELETION)
    if claim.origin is Origin.EDITED:
        return [each for each in found if each in holder.withheld]
    return found if claim.origin is Origin.OUTDATED else []


def without_losses(
    body: Members, present: Members, earlier: Members, withheld: Collection[str]
) -> Members:
    """Return the body with those parts as `present` has them. It may be no valid table.

    An index keeps the auto scaling that it has in the `earlier` spec.
    """
    kept = {_MEMBERS[each] for each in withheld if each in _MEMBERS}
    made = {name: each for name, each in body.items() if name not in kept}
    made |= {name: each for name, each in present.items() if name in kept}
    for kind in ("GlobalSecondaryIndexes", "VectorIndexes"):
        scaled = (each for each in earlier.get(kind, ()) if specs.MEMBER in each)
        scaling = {each["IndexName"]: {specs.MEMBER: each[specs.MEMBER]} for each in scaled}
        indexes = [it for it in made.pop(kind, ()) if _INDEX + it["IndexName"] not in withheld]
        staying = (it for it in present.get(kind, ()) if _INDEX + it["IndexName"] in withheld)
        indexes += (each | scaling.get(each["IndexName"], {}) for each in staying)
        if indexes:
            made[kind] = indexes
    both = *body["AttributeDefinitions"], *present["AttributeDefinitions"]
    made["AttributeDefinitions"] = list({each["AttributeName"]: each for each in both}.values())
    spec = spec_of_body(made)
    return desired_body(spec | {"attributeDefinitions": used_definitions(spec)})


def _view(table: DesiredTable) -> str | None:
    return None if table.create.stream is None else table.create.stream.view_type
