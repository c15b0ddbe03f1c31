"""Plans a Restore: the requests to the supervisor, and the status from its answers. Pure.

Until its status says Feasible, only dry runs are asked for. The Table object comes last: an
earlier one would make an empty table.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.backups.requests.overrides import OVERRIDDEN
from stator_core.features.operator_api.specs.table_objects import desired_body
from stator_core.features.triggers import dead_letters
from stator_core.times import epoch_seconds, time_text
from stator_operator.backups.backup_plan import arn_of
from stator_operator.backups.outcome import (
    UNDER_WAY_SECONDS,
    Blocked,
    Outcome,
    completed,
    succeeded,
)
from stator_operator.kubernetes.conditions import (
    Condition,
    condition_of,
    is_true,
    with_cause,
)
from stator_operator.kubernetes.kinds import Object
from stator_operator.tables.object import owning_table, table_object

WARNINGS_MAX = 5
CANCELLED = Outcome((Condition("Succeeded", False, "Failed", "spec.cancel is true"),))
_UNKNOWN_COPY = (
    "this object was restored, and its pool does not know whether it has run: delete it, and apply"
    " its manifest only if it is to run"
)
UNKNOWN_COPY = Outcome((Condition("Feasible", False, "OutcomeUnknown", _UNKNOWN_COPY),))


def is_feasible(body: Object) -> bool:
    return is_true(body, "Feasible")


def in_the_way(tables: list[Object], pool: Object) -> list[Object]:
    """Leave out the Tables that wait for their table to be restored into this pool."""
    name = pool["metadata"]["namespace"], pool["metadata"]["name"]

    def waits(body: Object) -> bool:
        table = table_object(body)
        return table.pool_name == name and table.expects_table and table.table_id is None

    return [each for each in tables if not waits(each)]


def dry_run(body: Object, pool: Object, tables: list[Object], backup: Object | None) -> Object:
    """Return the body of a dry run of StatorRestore.

    `tables` are the Tables with the new table's name. Raises Blocked.
    """
    spec = body["spec"]
    _check_shared(spec, pool)
    if tables := in_the_way(tables, pool):
        name = tables[0]["metadata"]["name"]
        text = f"Table {name} has the tableName {spec['tableName']}: restore under another name"
        raise Blocked("NameInUse", text)
    arn = spec["source"].get("backupArn")
    if name := spec["source"].get("backup"):
        if backup is None:
            text = f"there is no Backup {name}: take a backupArn from `kubectl stator backups`"
            raise Blocked("BackupUnknown", text)
        arn = arn_of(backup)
        is_pool_lost = arn and condition_of(backup, "Accepted").get("reason") == "PoolUnknown"
        if succeeded(backup) is None and not is_pool_lost:
            text = with_cause(f"Backup {name} has not ended yet", backup)
            raise Blocked("Postponed", text, passes=True)
        if arn is None:
            raise Blocked("BackupUnknown", with_cause(f"Backup {name} has no backup", backup))
    return _request(spec, arn, spec["source"].get("tableId")) | {"DryRun": True}


def check_for_team(spec: Object) -> None:
    """Raise Blocked for what only the pool's own namespace may restore."""
    if spec.get("all"):
        text = "only the pool's namespace can restore a whole pool: restore each table by itself"
        raise Blocked("RestoreNotAllowed", text)
    if spec["tableName"].endswith(dead_letters.SUFFIX):
        text = f"names that end in {dead_letters.SUFFIX} are reserved: use another tableName"
        raise Blocked("RestoreNotAllowed", text)


def _check_shared(spec: Object, pool: Object) -> None:
    if owning_table(pool) is not None:
        text = f"StoragePool {spec['pool']} is a Table's own: restore into a pool that tables share"
        raise Blocked("PoolIsOwn", text)


def request_of_all(body: Object, pool: Object) -> Object:
    """Return the body of StatorRestoreAll. Raises Blocked."""
    spec = body["spec"]
    asked: Object = {"RestoreDateTime": epoch_seconds(spec["time"])} if "time" in spec else {}
    asked |= {"AllowEmpty": True} if spec.get("allowEmpty") else {}
    if not is_feasible(body):
        _check_shared(spec, pool)
        return asked | {"DryRun": True} | ({"Owner": spec["owner"]} if "owner" in spec else {})
    asked |= {"Owner": body["status"]["owner"], "ClientToken": body["metadata"]["uid"]}
    return asked | ({"Cancel": True} if spec.get("cancel") else {})


def check_names_free(restore: Object, tables: list[Object]) -> None:
    """Raise Blocked if one of the namespace's `tables` has a restored table's name.

    A Table of another pool would keep the restored table from getting its object.
    """
    restored = {each["TableName"] for each in restore["Tables"]}
    for table in tables if restore["Status"] == "FEASIBLE" else ():
        if (name := table["spec"]["tableName"]) in restored:
            text = (
                f"Table {table['metadata']['name']} has the tableName {name}: apply it afterwards"
            )
            raise Blocked("NameInUse", text)


def outcome_of_all(body: Object, restore: Object) -> Outcome:
    """Return the outcome of a pool's restore.

    The dry run comes first, even if an earlier request has begun this restore.
    """
    tables = restore["Tables"]
    fields = {"owner": restore["Owner"], "tables": len(tables)}
    if is_feasible(body):
        made = outcome(restore, [])
        return replace(made, fields=made.fields | fields)
    warnings = [f"{each['TableName']}: {each['Warning']}." for each in tables if "Warning" in each]
    if (more := len(warnings) - WARNINGS_MAX) > 0:
        warnings[WARNINGS_MAX:] = [f"{more} more: see `stator archive restore --all --dry-run`."]
    feasible = Condition("Feasible", True, "Feasible", " ".join(restore["Warnings"] + warnings))
    fields["time"] = time_text(restore["RestoreDateTime"])
    return Outcome((feasible,), fields, UNDER_WAY_SECONDS)


def request(body: Object) -> Object:
    """Return the body of StatorRestore for the source that the dry run has found."""
    asked = _request(body["spec"], arn_of(body), body["status"]["sourceTableId"])
    return asked | {"ClientToken": body["metadata"]["uid"]}


def _request(spec: Object, arn: str | None, table_id: str | None) -> Object:
    source, asked = spec["source"], {"TargetTableName": spec["tableName"]}
    wanted = desired_body(spec.get("overrides", {}))
    asked |= {name: wanted[member] for name, member in OVERRIDDEN.items() if member in wanted}
    if "tableName" not in source:
        return asked | {"BackupArn": arn}
    asked["SourceTableName"] = source["tableName"]
    if table_id is not None:
        asked["SourceTableId"] = table_id
    if "time" not in source:
        return asked | {"UseLatestRestorableTime": True}
    return asked | {"RestoreDateTime": epoch_seconds(source["time"])}


def blocked(body: Object, held: Blocked) -> Outcome:
    """Return the outcome of a blocked restore.

    One that may have begun stays feasible, because a dry run would find its own table.
    """
    if succeeded(body) is not None:
        return Outcome()
    if body["spec"].get("cancel") and not is_feasible(body) and not held.passes:
        return CANCELLED
    if is_feasible(body) and (held.reason != "Refused" or "percent" in body["status"]):
        return held.outcome()
    return held.outcome("Feasible")


def outcome(restore: Object, tables: list[Object]) -> Outcome:
    """Return the outcome for a restore as the supervisor describes it.

    `tables` are the objects of one that is COMPLETED.
    """
    fields: Object = {"time": time_text(restore["RestoreDateTime"])}
    status, message = restore["Status"], restore.get("Message", "")
    if status == "FEASIBLE":
        fields["backupArn"] = restore.get("SourceBackupArn")
        fields["sourceTableId"] = restore["SourceTableId"]
        feasible = Condition("Feasible", True, "Feasible", restore.get("Warning", ""))
        return Outcome((feasible,), fields, UNDER_WAY_SECONDS)
    fields |= {"percent": int(restore["Percent"]), "items": restore["Items"]}
    if status == "IN_PROGRESS":
        going = Condition("Succeeded", None, "Restoring", message)
        return Outcome((going,), fields, UNDER_WAY_SECONDS)
    if status == "COMPLETED":
        fields["table"] = tables[0]["metadata"]["name"] if tables else None
        return Outcome((completed(restore),), fields)
    return Outcome((Condition("Succeeded", False, "Failed", message),), fields)
