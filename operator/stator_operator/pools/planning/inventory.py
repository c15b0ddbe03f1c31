"""The annotation by which a restored StoragePool knows what it had. Pure.

A restore keeps annotations, and skips the objects that exist. If the pool came back first and the
operator made empty volumes and new keys, the real ones would be skipped. The control store cannot
help, because it is on those volumes. So the pool lists its claims itself, with the conditions that
others rely on while it is down.

Invariant: the inventory names the UID that it was written for, so one with another UID is a copy.

A claim that comes back with an empty volume counts as restored. A restore also brings back old
marks on claims, so a mark alone never allows a deletion.
"""

from __future__ import annotations

import json
from collections.abc import Container, Iterable
from dataclasses import astuple, dataclass

from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition, condition_of
from stator_operator.kubernetes.kinds import Object, is_ending
from stator_operator.pools.observation import Departure, ObservedPool
from stator_operator.pools.planning.actions import Reason, Waiting
from stator_operator.resources.storage_pool import Pool

INVENTORY_ANNOTATION = f"{naming.GROUP_LABEL}/inventory"
# The authority is deleted with its pool and can be replaced, so it is awaited only this long.
AUTHORITY_SECONDS = 60.0
_NAMES_SHOWN = 6


@dataclass(frozen=True, slots=True)
class Inventory:
    claims: tuple[str, ...]
    conditions: tuple[Condition, ...]


def inventory_text(pool: Pool, observed: ObservedPool, conditions: Iterable[Condition]) -> str:
    """Return the annotation's value. It leaves out the claims that hold nothing."""
    claims = [
        each.name
        for each in (*observed.claims, *observed.earlier_claims)
        if not (each.is_ending or each.is_unprovided or each.departure is Departure.EMPTY)
    ]
    noted = {"name": pool.name, "uid": pool.uid, "claims": sorted(claims)}
    return json.dumps(noted | {"conditions": [astuple(each) for each in conditions]})


def restored_inventory(body: Object) -> Inventory | None:
    """Return the inventory of an earlier object of this name, if the pool carries one."""
    own = body["metadata"]
    try:
        noted = json.loads(own["annotations"][INVENTORY_ANNOTATION])
        if noted["name"] != own["name"] or noted["uid"] == own["uid"]:
            return None
        conditions = (
            Condition(str(type_), None if is_so is None else bool(is_so), str(reason), str(text))
            for type_, is_so, reason, text in noted["conditions"]
        )
        return Inventory(tuple(map(str, noted["claims"])), tuple(conditions))
    except KeyError, TypeError, ValueError:
        return None


def lost_conditions(body: Object) -> list[Condition]:
    """Return the conditions that a restored pool had, and that its status does not have yet."""
    if (inventory := restored_inventory(body)) is None:
        return []
    return [each for each in inventory.conditions if not condition_of(body, each.type)]


def missing_objects(
    pool: str, inventory: Inventory, claims: Iterable[Object], secrets: Container[str]
) -> Waiting | None:
    """Return why a restored pool must stay as it is."""
    present = {each["metadata"]["name"] for each in claims if not is_ending(each)}
    keys = naming.pool_key_secret_name(pool), naming.access_keys_secret_name(pool)
    missing = [f"Secret {each}" for each in keys if each not in secrets]
    missing += [f"claim {each}" for each in inventory.claims if each not in present]
    if not missing:
        return None
    return Waiting(
        Reason.RESTORE_INCOMPLETE,
        f"the pool was restored without {_some(missing)}, and nothing is created meanwhile: restore"
        " those too, or go on with empty volumes and new keys in their place by removing the pool's"
        f" annotation {INVENTORY_ANNOTATION}",
    )


def foreign_claims(pool: Pool, claims: Iterable[Object]) -> Waiting | None:
    """Return why a pool with the volumes of two clusters must stay as it is.

    Its supervisor knows nothing of the other's, so a scale-in would take them for empty.
    """
    foreign = [
        each["metadata"]["name"]
        for each in claims
        if not is_ending(each)
        and each["metadata"].get("annotations", {}).get(naming.CLUSTER_ANNOTATION)
        not in (None, pool.cluster_id)
    ]
    if not foreign:
        return None
    return Waiting(
        Reason.FOREIGN_VOLUMES,
        f"the claims {_some(foreign)} hold another cluster's data than the pool runs with"
        f" ({pool.cluster_id}), so no pod or volume is changed. To serve their data, delete the"
        " pool, its other claims and its Secrets, and restore them all. To do without it, delete"
        " these claims",
    )


def _some(names: list[str]) -> str:
    more = len(names) - _NAMES_SHOWN
    return ", ".join(sorted(names)[:_NAMES_SHOWN]) + (f" and {more} more" if more > 0 else "")
