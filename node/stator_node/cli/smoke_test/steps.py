"""The steps of the smoke test. Each returns its report, or raises Refused."""

from __future__ import annotations

import statistics
import time
from functools import partial

from stator_core.json_types import Json
from stator_node.cli.endpoint import Call, Refused
from stator_node.cli.smoke_test import scratch
from stator_node.cli.smoke_test.deadline import Deadline, NotYet

ITEMS = 10
ZONES_MIN = 3
DEFINITION = {
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "N"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


class Steps:
    def __init__(self, call: Call, deadline: Deadline) -> None:
        self._call = call
        self._retry = deadline.retry
        self._table = scratch.new_name()
        self._items = [{"pk": {"N": str(at)}, "run": {"S": self._table}} for at in range(ITEMS)]

    def check_zones(self) -> str:
        if not self._retry(self._whole_pool)["Replicated"]:
            return "This is one process, which has no zones."
        pool = self._ask("StatorDescribePool", {"Timings": True})
        lines = [f"Zones: {', '.join(_zones(pool))}"]
        lines += sorted(_node_line(each) for each in pool["Nodes"] if each["Answers"])
        lines += (f"Warning: {it['Cause']}: {it['Detail']}" for it in pool["Problems"])
        return "\n".join(lines)

    def create_table(self) -> str:
        began = time.monotonic()
        try:
            self._ask("CreateTable", {"TableName": self._table, **DEFINITION})
        except Refused as error:
            if error.error_name != "ResourceInUseException":  # The first answer was lost.
                raise
        self._retry(partial(self._require_active, self._table))
        return f"Created the table {self._table} in {time.monotonic() - began:.1f} s."

    def write_and_read(self) -> str:
        write = statistics.median(map(self._write, self._items))
        read = statistics.median(self._read(self._table, each) for each in self._items)
        return (
            f"Wrote and read {ITEMS} items. On a new connection, a write takes"
            f" {_milliseconds(write)} and a strong read {_milliseconds(read)}."
        )

    def restore(self) -> str:
        if not self._retry(self._has_working_archive):
            return "There is no archive, so nothing was restored."
        began, copy = time.monotonic(), scratch.new_name()
        arn = self._retry(self._finished_backup)
        self._retry(partial(self._require_restored, arn, copy))
        self._retry(partial(self._require_active, copy))
        for each in self._items:
            self._read(copy, each)
        return f"Backed up and restored all {ITEMS} items in {time.monotonic() - began:.1f} s."

    def _ask(self, operation: str, members: Json) -> Json:
        return self._retry(partial(self._call, operation, members))

    def _whole_pool(self) -> Json:
        pool = self._call("StatorDescribePool", {})
        if not pool["Replicated"]:
            return pool
        if len(zones := _zones(pool)) < ZONES_MIN:
            raise NotYet(f"storage pods answer in {len(zones)} of 3 zones ({', '.join(zones)})")
        if lacking := pool["States"]["NO_LEADER"] + pool["States"]["LACKS_COPY"]:
            raise NotYet(f"{lacking} partitions lack a leader or a copy")
        return pool

    def _require_active(self, table: str) -> None:
        status = self._call("DescribeTable", {"TableName": table})["Table"]["TableStatus"]
        if status != "ACTIVE":
            raise NotYet(f"the table {table} is {status}")

    def _write(self, item: Json) -> float:
        began = time.monotonic()
        self._ask("PutItem", {"TableName": self._table, "Item": item})
        return time.monotonic() - began

    def _read(self, table: str, item: Json) -> float:
        began, key = time.monotonic(), {"pk": item["pk"]}
        answer = self._ask("GetItem", {"TableName": table, "Key": key, "ConsistentRead": True})
        if answer.get("Item") != item:
            raise Refused(f"the table {table} returns {answer.get('Item')} in place of {item}")
        return time.monotonic() - began

    def _has_working_archive(self) -> bool:
        archive = self._call("StatorDescribeArchive", {})
        if trouble := archive.get("Trouble"):
            raise NotYet(f"{trouble['Reason']}: {trouble['Message']}")
        return bool(archive["Configured"])

    def _finished_backup(self) -> str:
        members = dict.fromkeys(("TableName", "BackupName", "ClientToken"), self._table)
        answer = self._call("StatorCreateBackup", members)
        if answer["BackupDetails"]["BackupStatus"] != "AVAILABLE":
            raise NotYet(f"the backup is unfinished: {answer.get('Trouble', answer)['Message']}")
        return str(answer["BackupDetails"]["BackupArn"])

    def _require_restored(self, arn: str, copy: str) -> None:
        members = {"BackupArn": arn, "TargetTableName": copy, "ClientToken": copy}
        restore = self._call("StatorRestore", members)["Restore"]
        if (status := restore["Status"]) != "COMPLETED":
            kind = Refused if status == "FAILED" else NotYet
            raise kind(f"the restore is {status}: {restore.get('Message', 'it copies items')}")


def _zones(pool: Json) -> list[str]:
    return sorted({each["Zone"] for each in pool["Nodes"] if each["Answers"]})


def _node_line(node: Json) -> str:
    trips = sorted(node.get("RoundTripSeconds", {}).items())
    figures = [f"sync {_milliseconds(node.get('SyncSeconds'))}"]
    figures += (f"round trip to {zone} {_milliseconds(seconds)}" for zone, seconds in trips)
    return f"  {node['Zone']}, {node['Pod']}: {', '.join(figures)}"


def _milliseconds(seconds: float | None) -> str:
    return "unknown" if seconds is None else f"{seconds * 1000:.1f} ms"
