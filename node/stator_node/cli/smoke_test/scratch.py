"""Names the scratch tables, and removes them with their backups, also those of earlier runs.

A name ends with a checksum of its beginning, so no user's table has one by accident. Tags would not
do, because backups and kept tables are listed without them.
"""

from __future__ import annotations

import hashlib
import secrets
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from stator_core.json_types import Json
from stator_node.cli.endpoint import Call, Refused
from stator_node.cli.smoke_test.deadline import NotYet

PREFIX = "_stator-test-"  # No team's prefix can begin with an underscore.


def new_name() -> str:
    return _with_checksum(PREFIX + secrets.token_hex(4))


def is_scratch(name: str) -> bool:
    return name.startswith(PREFIX) and name == _with_checksum(name.rpartition("-")[0])


def _with_checksum(stem: str) -> str:
    return f"{stem}-{hashlib.sha256(stem.encode()).hexdigest()[:12]}"


def remove_all(call: Call) -> None:
    """Take the next step for all that is left. Raises NotYet until nothing is, or Refused."""
    left = []
    for what, operation, members in _removals(call):
        try:
            call(operation, members)
        except Refused as error:
            left.append(f"{what} ({error})")
        else:
            left.append(what)
    if left:
        raise NotYet(f"still there: {', '.join(left)}")


def _removals(call: Call) -> Iterator[tuple[str, str, Json]]:
    """Backups come last, because they cannot always be listed while the store is unavailable."""
    for name in filter(is_scratch, _listed(call, "ListTables", "TableNames", "TableName")):
        with suppress(Refused):  # Only a table that is being restored needs this.
            call("StatorCancelRestore", {"TableName": name})
        yield f"table {name}", "DeleteTable", {"TableName": name}
    for each in call("StatorListDeletedTables", {})["DeletedTables"]:
        if is_scratch(name := each["TableName"]):
            named = {"TableName": name, "TableId": each["TableId"]}
            yield f"deleted table {name}", "StatorPurgeTable", named
    if call("StatorDescribeArchive", {})["Configured"]:
        for each in _listed(call, "ListBackups", "BackupSummaries", "BackupArn"):
            if is_scratch(each["TableName"]):
                arn = each["BackupArn"]
                yield f"backup {arn}", "DeleteBackup", {"BackupArn": arn}


def _listed(call: Call, operation: str, member: str, key: str) -> list[Any]:
    page = call(operation, {})
    found = list(page[member])
    while last := page.get(f"LastEvaluated{key}"):
        page = call(operation, {f"ExclusiveStart{key}": last})
        found += page[member]
    return found
