"""What a Table's status says: DynamoDB's own words, partitions, and conditions that say what to do.

In: what `plan.py` was given, what came of it, and the status as it is. Out: the status. Pure.
Invariants: the same world gives the same status; statistics that move with every write are written
again only when they have moved by a tenth, so a busy table does not keep the API server busy.
"""

from __future__ import annotations

from stator_core.model.tables.storage_quota import quota_message
from stator_core.times import time_text
from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition, condition_of, merged
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.kstatus import RECONCILING, STALLED, STORAGE_READY
from stator_operator.partitions.statistics import shown_statistics
from stator_operator.pools.planning.actions import Waiting
from stator_operator.pools.quotas import WITHIN_QUOTA
from stator_operator.tables.object import SupervisorEntry
from stator_operator.tables.plan import ObservedTable
from stator_operator.teams.sharing import CREDENTIALS_READY

# The reasons for waiting that end by themselves. Any other needs a person to act.
PASSING = frozenset({"SupervisorAway", "PoolStarts", "ItemsGo", "Deleting", "Postponed"})
NOT_REPORTED = "no storage pod has reported a partition of it to the supervisor yet"
_INDEXES = {"globalSecondaryIndexes": "GlobalSecondaryIndexes", "vectorIndexes": "VectorIndexes"}


def table_status(
    observed: ObservedTable, waiting: Waiting | None, before: Object, now: str
) -> Object:
    """Return a Table's status. `before` is the present one, and `now` a time in RFC 3339."""
    table, entry = observed.table, observed.entry
    own = entry if entry is not None and entry.object_uid == table.uid else None
    conditions = (
        _accepted(waiting),
        _progressing(own, waiting),
        _replicated(own, waiting),
        _ready(own, waiting),
        *_scaling(own, before),
        *_storage_quota(own, table.table_name),
        *_credentials(observed, before),
    )
    status: Object = {"observedGeneration": table.generation, "pool": table.pool}
    if own is not None:
        status |= _described(own, before)
    elif waiting is not None and waiting.reason == "SupervisorAway":
        status = {**before, **status}  # What was seen last is all that is known.
    if table.is_ending and table.table_id is not None:
        status["tableId"] = table.table_id  # Never that of a successor: deletion goes by it.
    if table.storage is not None:
        status["selector"] = naming.storage_selector_text(table.pool)
        status["podsPerZone"] = table.storage["podsPerZone"]
    status["conditions"] = merged(conditions, before.get("conditions", []), table.generation, now)
    return status


def storage_condition(table: Object, pool: Object) -> Condition:
    """Return the condition that tells whether a Table's own pool is as `spec.storage` says.

    The Table needs it because Flux and Argo CD see only the Table.

    `pool` was read before this reconcile applied the Table's spec to it.
    """

    def is_unseen(body: Object) -> bool:
        return bool(
            body.get("status", {}).get("observedGeneration") != body["metadata"]["generation"]
        )

    name = f"StoragePool {pool['metadata']['name']}"
    if is_unseen(pool) or (is_unseen(table) and table["spec"]["storage"] != pool["spec"]):
        return Condition(STORAGE_READY, None, "PoolChanges", f"{name} has a new spec")
    if said := condition_of(pool, STALLED):
        return Condition(STORAGE_READY, False, "PoolStalled", f"{name}: {said['message']}")
    said = condition_of(pool, RECONCILING) or condition_of(pool, "Ready")
    if (said.get("type"), said.get("status")) == ("Ready", "True"):
        return Condition(STORAGE_READY, True, "PoolReady")
    return Condition(STORAGE_READY, None, "PoolChanges", f"{name}: {said.get('message', '')}")


def _described(entry: SupervisorEntry, before: Object) -> Object:
    """Return the members of the status that come from the table's description."""
    shown = entry.description
    if shown is None:
        return {}
    counts = entry.partitions
    described: Object = {
        "tableStatus": shown["TableStatus"],
        "tableId": shown["TableId"],
        "tableArn": shown["TableArn"],
        "partitions": {
            "total": counts["total"],
            "leaderless": counts["leaderless"],
            "underReplicated": counts["lacking"],
        },
    }
    if "LatestStreamArn" in shown:
        described["latestStreamArn"] = shown["LatestStreamArn"]
    if (check := entry.last_check) is not None:
        described["lastCheck"] = {"time": time_text(check["ended_at"]), "result": check["result"]}
    for name, member in _INDEXES.items():
        if indexes := [_index(each) for each in shown.get(member, ())]:
            described[name] = indexes
    statistics = {"itemCount": shown["ItemCount"], "tableSizeBytes": shown["TableSizeBytes"]}
    return described | shown_statistics(statistics, before)


def _index(shown: Object) -> Object:
    status: Object = {"indexName": shown["IndexName"], "indexStatus": shown["IndexStatus"]}
    if "Backfilling" in shown:
        status["backfilling"] = shown["Backfilling"]
    return status


def _accepted(waiting: Waiting | None) -> Condition:
    """Return the condition that tells whether the object's spec is being carried out."""
    if waiting is None or waiting.reason in ("ItemsGo", "Deleting"):
        return Condition("Accepted", True, "Accepted")
    if waiting.reason in PASSING:
        return Condition("Accepted", None, waiting.reason, waiting.message)
    return Condition("Accepted", False, waiting.reason, waiting.message)


def _progressing(own: SupervisorEntry | None, waiting: Waiting | None) -> Condition:
    """Return the condition that tells whether the table is changing, or what DynamoDB refuses."""
    if own is not None and own.refused is not None:
        error, message = own.refused
        return Condition("Progressing", False, "StepRefused", f"{error}: {message}")
    if waiting is not None:
        passing = waiting.reason in PASSING
        return Condition("Progressing", passing, waiting.reason, waiting.message)
    if own is None:
        return Condition("Progressing", True, "Changing", "it is sent to the supervisor")
    if own.is_settled:
        return Condition("Progressing", False, "AsWanted")
    return Condition("Progressing", True, "Changing", own.waiting or "")


def _replicated(own: SupervisorEntry | None, waiting: Waiting | None) -> Condition:
    """Return the condition that tells whether every partition has all its replicas."""
    if own is None or own.description is None:
        return _unknown("FullyReplicated", waiting)
    lacking = own.partitions["lacking"]
    if lacking:
        text = f"{lacking} of {own.partitions['total']} partitions lack a replica"
        return Condition("FullyReplicated", False, "ReplicasLacking", text)
    if not own.partitions["total"]:
        return Condition("FullyReplicated", None, "NotSeen", NOT_REPORTED)
    return Condition("FullyReplicated", True, "AllReplicas")


def _ready(own: SupervisorEntry | None, waiting: Waiting | None) -> Condition:
    """Return the condition that tells whether clients can read and write every item."""
    if own is None or own.description is None:
        unknown = _unknown("Ready", waiting)
        is_so = None if unknown.reason == "SupervisorAway" else False
        return Condition("Ready", is_so, unknown.reason, unknown.message)
    status, leaderless = own.description["TableStatus"], own.partitions["leaderless"]
    if status not in ("ACTIVE", "UPDATING"):
        return Condition("Ready", False, "NotActive", f"the table is {status}")
    if leaderless:
        text = f"{leaderless} of {own.partitions['total']} partitions have no leader"
        return Condition("Ready", False, "LeadersLacking", text)
    if not own.partitions["total"]:
        return Condition("Ready", None, "NotSeen", NOT_REPORTED)
    return Condition("Ready", True, "Active")


def _scaling(own: SupervisorEntry | None, before: Object) -> list[Condition]:
    """Return the condition that tells whether auto scaling is as wanted, if the table has any."""
    if own is None:
        had = any(each["type"] == "AutoScaling" for each in before.get("conditions", ()))
        return [Condition("AutoScaling", None, "NotSeen", "see Accepted")] if had else []
    if own.scaling is None:
        return []
    return [Condition("AutoScaling", own.scaling[0] == "Scaled", *own.scaling)]


def _storage_quota(own: SupervisorEntry | None, table_name: str) -> list[Condition]:
    """Return the condition of an exceeded storage quota, if it is exceeded.

    A team cannot read its pool's conditions, so its Tables say it too.
    """
    if own is None or not own.is_over_quota:
        return []
    return [Condition(WITHIN_QUOTA, False, "StorageQuotaExceeded", quota_message(table_name))]


def _credentials(observed: ObservedTable, before: Object) -> list[Condition]:
    """Return the condition that tells whether the pool accepts the key in a team's Secret."""
    if not observed.table.is_of_team or observed.refusal is not None:
        return []
    if observed.credentials is not None:
        return [observed.credentials]
    old = condition_of({"status": before}, CREDENTIALS_READY)
    if old.get("status") == "True":  # This operator has only just started.
        return [Condition(CREDENTIALS_READY, True, old["reason"], old["message"])]
    return [Condition(CREDENTIALS_READY, None, "NotSeen", "the pool does not have the key yet")]


def _unknown(type_: str, waiting: Waiting | None) -> Condition:
    if waiting is None:
        return Condition(type_, None, "NotMade", "there is no table yet")
    return Condition(type_, None, waiting.reason, waiting.message)
