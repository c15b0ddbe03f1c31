"""The annotation in which a Table notes what it last knew of its pool. Pure.

It goes back in time with the object, and Velero copies it. So it shows whether a spec is older than
the pool's, and whether the object has had a table.
"""

from __future__ import annotations

import json
import re
from dataclasses import asdict, dataclass, field
from typing import Final

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object
from stator_operator.resources.custom_resource import GROUP

LAST_SEEN_ANNOTATION: Final = f"{GROUP}/last-seen"
REVISION_MAX: Final = 1 << 53


@dataclass(frozen=True, slots=True)
class LastSeen:
    revision: int = 0  # the pool's number for the spec of that generation
    generation: int = 0
    table_id: str = ""
    pool: str = ""  # the own pool of a Table that was renamed
    backups_follow: bool = False  # It has asked for its table's deletion, and the backups follow.
    mirrored: dict[str, str] = field(default_factory=dict)  # digests, until the pool has them


def last_seen(body: Object) -> LastSeen:
    """Parse the annotation. One that is malformed or copied from another object counts as none."""
    try:
        members = json.loads(body["metadata"]["annotations"][LAST_SEEN_ANNOTATION])
    except KeyError, ValueError, RecursionError:
        return LastSeen()
    match members:
        case {"revision": int(revision), "generation": int(generation), "table_id": str(table_id)}:
            pool = str(members.get("pool", ""))
            is_pool = not pool or re.fullmatch(naming.POOL_NAME_PATTERN, pool)
            if members.get("of") == _subject(body) and is_pool and 0 <= revision < REVISION_MAX:
                backups_follow = members.get("backups_follow") is True
                mirrored = members.get("mirrored")
                digests = mirrored if isinstance(mirrored, dict) else {}
                return LastSeen(revision, generation, table_id, pool, backups_follow, digests)
    return LastSeen()


def noting(body: Object, seen: LastSeen) -> Object:
    """Return the patch that writes the annotation, which is empty if nothing changes."""
    if seen == last_seen(body):
        return {}
    members = {"of": _subject(body), **asdict(seen)}
    if not seen.mirrored:
        del members["mirrored"]
    text = json.dumps(members)
    return {"metadata": {"annotations": {LAST_SEEN_ANNOTATION: text}}}


def _subject(body: Object) -> str:
    own = body["metadata"]
    return f"{own['namespace']}/{own['name']}/{body['spec']['tableName']}"
