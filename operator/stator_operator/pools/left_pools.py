"""Ends the own pool of a deleted Table, once that pool neither has nor keeps a table.

The Table goes at once, so that its name is free. It leaves its pool running, with an annotation and
without an owner, and a Table of the same name takes that pool over again.

Holding the Table's finalizer instead would make `kubectl delete` hang for a day. In a suspended
pool, nobody could undelete or purge.
"""

from __future__ import annotations

from stator_core.features.triggers import dead_letters
from stator_core.json_types import Members
from stator_operator import naming
from stator_operator.kubernetes.errors import Refused, WebhookFails
from stator_operator.kubernetes.kinds import Object, controller
from stator_operator.pools.apply import Writer, write_refused
from stator_operator.pools.evidence import pool_emptied
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.observe import PoolObservation
from stator_operator.pools.planning.actions import Reason, Waiting
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused

_UNKNOWN = Waiting(
    Reason.SUPERVISOR_AWAY,
    "the pool's Table was deleted, and the pool goes when its supervisor reports it empty",
)


def left_by(pool: Object) -> str | None:
    """Return the name of the table whose deleted Table has left this pool."""
    name: str | None = pool["metadata"].get("annotations", {}).get(naming.LEFT_BY_ANNOTATION)
    return None if controller(pool) else name


async def end_if_empty(
    table_name: str, found: PoolObservation, observed: ObservedPool, writer: Writer
) -> Waiting | None:
    """Delete the pool and its claims, or return why they stay. Raises ApiError."""
    if found.supervisor is None or observed.nodes is None:
        return _UNKNOWN
    try:
        said = await writer.supervisors.ask(found.supervisor, "GET", "/v1/tables")
        living = [each["name"] for each in said["tables"] if _holds_pool(each, table_name)]
        kept, witnesses = said["kept"], said["witnesses"]
        if (evidence := pool_emptied(table_name, living + kept + witnesses, observed)) is None:
            return _why_it_stays(living, kept, witnesses)
        dropping = writer.dropping(found.body["metadata"]["namespace"], found.supervisor)
        await dropping.drop_pool(found.body, evidence)
    except SupervisorAway, SupervisorRefused:
        return _UNKNOWN
    except (Refused, WebhookFails) as error:
        return write_refused(error)
    return None


def _holds_pool(entry: Members, table_name: str) -> bool:
    """Return whether a table keeps the pool from being deleted.

    The deleted table's dead letters go with the pool, unless they are protected.
    """
    if (shown := entry["description"]) is None:
        return False
    is_protected = bool(shown.get("DeletionProtectionEnabled"))
    return is_protected or not dead_letters.is_named_after(entry["name"], table_name)


def _why_it_stays(living: list[str], kept: list[str], witnesses: list[str]) -> Waiting:
    if living:
        text = f"has the table {living[0]}: apply that Table again to take it over"
    elif witnesses:
        text = f"is the witness of the strong table {witnesses[0]}: it goes when that has ended"
    elif kept:
        text = f"keeps the deleted table {kept[0]}: `kubectl stator purge` ends that now"
    else:
        return _UNKNOWN
    return Waiting(Reason.TABLE_KEPT, f"the pool's Table was deleted, and it stays while it {text}")
