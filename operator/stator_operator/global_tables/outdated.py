"""Keeps an old copy of a GlobalTable from making its Region leave. Pure.

Other removals name their table. Leaving is the lack of an entry, which can name nothing.
The object and then the pool note each spec as UID/GENERATION before it is carried out. The object's
note goes back in time with it, and the pool's does not.
"""

from __future__ import annotations

import re
from typing import Final

from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.resources.custom_resource import GROUP

SENT_ANNOTATION: Final = f"{GROUP}/last-sent"


def version(body: Object) -> str:
    return f"{body['metadata']['uid']}/{body['metadata']['generation']}"


def is_outdated(body: Object, recorded: str) -> bool:
    """Return whether the object is an old copy, by the spec that the pool has `recorded`.

    A manifest without the annotation is what somebody wants now.
    """
    noted = body["metadata"].get("annotations", {}).get(SENT_ANNOTATION, "")
    own, pools = (re.fullmatch("(.+)/([0-9]{1,18})", each) for each in (noted, recorded))
    if own is None or pools is None:
        return False
    return own[1] != pools[1] or int(own[2]) < int(pools[2])


def refusal(body: Object, own: str) -> Blocked:
    text = f"the pool has seen a later GlobalTable, so this one does not remove {own}"
    if is_ending(body):
        remedy = (
            "Apply it again to manage the replica, and then delete it if the Region is to leave"
        )
    else:
        remedy = f"Apply the present spec, or go ahead by removing the annotation {SENT_ANNOTATION}"
    return Blocked("ChangesWithheld", f"{text}. {remedy}")
