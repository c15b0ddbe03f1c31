"""Says which of a pool's recorded objects Kubernetes has had, and which it has forgotten. Pure."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from stator_core.features.access.manifests.manifest import KINDS
from stator_core.features.operator_api.object_records import UNNUMBERED
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object
from stator_operator.resources.custom_resource import GROUP

NEWEST_ANNOTATION: Final = f"{GROUP}/newest-record"  # of a StoragePool: ITS_UID/NUMBER
OBJECTS_RECORDED: Final = "ObjectsRecorded"
OBJECTS_PRESENT: Final = "ObjectsPresent"
NAMED_MAX: Final = 5
_AWAITED: Final = ("Trigger", "Cache", *KINDS)


def missing_conditions(pool: Object, forgotten: Sequence[str] | None) -> list[Condition]:
    """Return the condition for objects that Kubernetes has lost, if there are any.

    `forgotten` has KIND/NAMESPACE/NAME, and is None until this operator has looked.
    """
    if forgotten is None:
        old = condition_of(pool, OBJECTS_PRESENT)
        return [Condition(OBJECTS_PRESENT, False, old["reason"], old["message"])] if old else []
    if not (missing := [each for each in forgotten if each.partition("/")[0] in _AWAITED]):
        return []
    more = f" and {len(missing) - NAMED_MAX} more" if len(missing) > NAMED_MAX else ""
    text = (
        f"Kubernetes has lost {', '.join(missing[:NAMED_MAX])}{more}. Meanwhile Triggers pause,"
        " users and keys are refused, and account policies hold. Apply each object again to go on,"
        " or apply and then delete it to give it up"
    )
    return [Condition(OBJECTS_PRESENT, False, "ObjectsMissing", text)]


def newest_record(pool: Object) -> int:
    """Return the newest record's number that Kubernetes has for this very StoragePool.

    A copy of the StoragePool has the number too, but not the objects that it stands for.
    """
    own = pool["metadata"]
    annotation = own.get("annotations", {}).get(NEWEST_ANNOTATION, "")
    words = annotation, *condition_of(pool, OBJECTS_RECORDED).get("message", "").split()
    found = (re.fullmatch(re.escape(own["uid"]) + "/([0-9]{1,18})", each) for each in words)
    return max((int(each[1]) for each in found if each), default=UNNUMBERED)


def recorded_conditions(pool: Object, full: Sequence[str]) -> list[Condition]:
    """Return the condition ObjectsRecorded.

    Its message repeats the annotation, which `kubectl replace` removes or reverts.
    """
    if (number := newest_record(pool)) == UNNUMBERED:
        return []
    newest = f"newest record is {pool['metadata']['uid']}/{number}"
    if not full:
        return [Condition(OBJECTS_RECORDED, True, "Recorded", f"the {newest}")]
    text = (
        f"the records of {', '.join(full[:NAMED_MAX])} are full, so new objects would start afresh"
        f" after a restore: delete old objects, such as Backups. The {newest}"
    )
    return [Condition(OBJECTS_RECORDED, False, "RecordsFull", text)]
