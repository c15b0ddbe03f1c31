"""Keeps Regions apart on a server without `--regions`: each sees what its own requests made.

A table's Region is that of its ARN, and so it is with its streams, backups, exports, imports and
auto scaling. A request for another Region's is refused as if there were none. The catalog has one
table of a name, so a second Region cannot take that name, and is told why. Stator's own operations
see all Regions.

Nothing here has been parsed yet: a member of the wrong type is passed on, for the router to refuse.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any, Final

import orjson

from stator_core import errors
from stator_core.errors import DynamoDBError, ResourceNotFoundException, ValidationException
from stator_core.followers import stream
from stator_core.limits import STATEMENT_CHARACTERS_MAX
from stator_core.partiql.grammar import parser
from stator_core.requests.backups.members import not_found as table_not_found
from stator_core.requests.members.constraints import table_name_of
from stator_core.requests.streams import get_records
from stator_core.requests.tables import list_tables
from stator_core.requests.transactions import transact_get_items, transact_write_items
from stator_core.services import SCALING, ServiceError, named
from stator_core.tables import status
from stator_core.tables.arn import region_in_arns, region_of
from stator_core.tables.table import Table
from stator_node.doors import Caller, Executor
from stator_node.operations.items import Answer
from stator_node.pending import as_pending, then

Body = dict[str, Any]
EACH: Final = "*"  # in a path: every entry of a list, or value of a map
KEYS: Final = "?"  # likewise: every key of a map


def _absent(_: str) -> DynamoDBError:
    return ResourceNotFoundException("Requested resource not found")


def _no_table(text: str) -> DynamoDBError:
    return status.not_found(table_name_of(text))


def _no_source(text: str) -> DynamoDBError:
    return table_not_found(table_name_of(text))


def _no_backup(arn: str) -> DynamoDBError:
    return errors.BackupNotFoundException(f"Backup not found: {arn}")


def _no_export(arn: str) -> DynamoDBError:
    return errors.ExportNotFoundException(f"Export not found: Export not found: {arn}")


def _no_import(arn: str) -> DynamoDBError:
    return errors.ImportNotFoundException(f"Import not found: Import with arn: {arn} doesn't exist")


def _not_taggable(arn: str) -> DynamoDBError:
    return ValidationException(f"Invalid TableArn: Invalid ResourceArn provided as input {arn}")


def _not_scalable(resource: str) -> DynamoDBError:
    return ValidationException(f"DynamoDB table does not exist: {resource}")


def _no_target(resource: str) -> DynamoDBError:
    said = f"No scalable target found for service namespace: dynamodb, resource ID: {resource}"
    return ServiceError("ObjectNotFoundException", said)


# By operation: where it has names or ARNs, and the refusal of one that is another Region's.
Named = tuple[tuple[str, ...], Callable[[str], DynamoDBError]]
OTHERWISE: Final[Named] = (("TableName",), _no_table)
NAMED: Final[dict[str, Named]] = {
    **dict.fromkeys(
        ("PutItem", "GetItem", "UpdateItem", "DeleteItem", "Query", "Scan"),
        (("TableName",), _absent),
    ),
    **dict.fromkeys(("BatchGetItem", "BatchWriteItem"), (("RequestItems", KEYS), _absent)),
    **dict.fromkeys(
        ("TransactGetItems", "TransactWriteItems"),
        (("TransactItems", EACH, EACH, "TableName"), _absent),
    ),
    **dict.fromkeys(
        ("TagResource", "UntagResource", "ListTagsOfResource"), (("ResourceArn",), _not_taggable)
    ),
    **dict.fromkeys(
        ("PutResourcePolicy", "GetResourcePolicy", "DeleteResourcePolicy"),
        (("ResourceArn",), _no_table),
    ),
    **dict.fromkeys(
        ("CreateBackup", "DescribeContinuousBackups", "UpdateContinuousBackups"),
        (("TableName",), _no_source),
    ),
    **dict.fromkeys(("DescribeBackup", "DeleteBackup"), (("BackupArn",), _no_backup)),
    # By its ARN a source may be another Region's.
    "RestoreTableToPointInTime": (("SourceTableName",), table_not_found),
    "ExportTableToPointInTime": (("TableArn",), table_not_found),
    "DescribeExport": (("ExportArn",), _no_export),
    "DescribeImport": (("ImportArn",), _no_import),
    "DescribeStream": (("StreamArn",), stream.not_found),
    "GetShardIterator": (("StreamArn",), lambda _: ResourceNotFoundException(stream.NO_STREAM)),
    f"{SCALING}:RegisterScalableTarget": (("ResourceId",), _not_scalable),
    **dict.fromkeys(
        named(SCALING, "DeregisterScalableTarget", "PutScalingPolicy", "DeleteScalingPolicy")
        + named(SCALING, "PutScheduledAction", "DeleteScheduledAction"),
        (("ResourceId",), _no_target),
    ),
}
# Where the name of a new table is.
NEW_NAMES: Final = {
    "CreateTable": ("TableName",),
    "RestoreTableFromBackup": ("TargetTableName",),
    "RestoreTableToPointInTime": ("TargetTableName",),
    "ImportTable": ("TableCreationParameters", "TableName"),
}
# The list in the answer, and the member of an entry that says whose it is.
LISTS: Final = {
    "ListStreams": ("Streams", "StreamArn"),
    "ListBackups": ("BackupSummaries", "BackupArn"),
    "ListExports": ("ExportSummaries", "ExportArn"),
    "ListImports": ("ImportSummaryList", "ImportArn"),
    "ListContributorInsights": ("ContributorInsightsSummaries", "TableName"),
    **{
        f"{SCALING}:Describe{what}": (what, "ResourceId")
        for what in ("ScalableTargets", "ScalingPolicies", "ScheduledActions", "ScalingActivities")
    },
}
STATEMENTS: Final[dict[str, tuple[str, ...]]] = {
    "ExecuteStatement": (),
    "BatchExecuteStatement": ("Statements", EACH),
    "ExecuteTransaction": ("TransactStatements", EACH),
}
# They stand in for statements on another Region's table. No table can have this name.
READS_NOTHING: Final = 'SELECT * FROM "aws:elsewhere"'
WRITES_NOTHING: Final = 'DELETE FROM "aws:elsewhere" WHERE k = 1'


class RegionsApart:
    """A `doors.Executor`."""

    def __init__(self, executor: Executor, tables: Mapping[str, Table]) -> None:
        self.operations = executor.operations
        self._execute = executor.execute
        self._tables = tables

    def execute(self, operation: str, body: Body, caller: Caller) -> Answer:
        region = region_in_arns(caller.region)
        if operation == "ListTables":
            own = {name: each for name, each in self._tables.items() if _is_shown(each, region)}
            return orjson.dumps(list_tables.parse(body).answer(own))
        if operation in LISTS:
            listed = as_pending(self._execute(operation, body, caller))
            return then(listed, partial(self._own_entries, *LISTS[operation], region))
        if operation in STATEMENTS:
            for statement in _found(body, STATEMENTS[operation]):
                self._hide_table(statement, region)
        elif not operation.startswith("Stator"):
            self._check(operation, body, region)
        return self._execute(operation, body, caller)

    def _check(self, operation: str, body: Body, region: str) -> None:
        if operation in NEW_NAMES:
            for text in self._foreign(body, NEW_NAMES[operation], region):
                if (table := self._tables.get(table_name_of(text))) is not None:
                    _check_name_free(table, region)
        if operation == "GetRecords":
            arn = get_records.parse(body).iterator.stream_arn
            if self._is_foreign(arn, region):
                raise stream.not_found(arn)
        path, refusal = NAMED.get(operation, OTHERWISE)
        for text in self._foreign(body, path, region):
            if operation.startswith("Transact"):  # These have words of their own for an ARN.
                module = transact_get_items if "Get" in operation else transact_write_items
                module.parse(body, lambda arn: region_of(arn) != region)
            raise refusal(text)

    def _foreign(self, body: Body, path: tuple[str, ...], region: str) -> Iterator[str]:
        return (text for text in _found(body, path) if self._is_foreign(text, region))

    def _is_foreign(self, text: object, region: str) -> bool:
        """Whether this is an ARN of another Region, or the name or ResourceId of a table there."""
        if not isinstance(text, str):
            return False
        name = text.split("/")[1] if text.startswith("table/") else text
        arn = self._tables[name].arn if name in self._tables else text
        return arn.startswith("arn:") and arn.count(":") >= 5 and region_of(arn) != region

    def _own_entries(self, member: str, owner: str, region: str, answer: bytes) -> bytes:
        """The page keeps its token, so it may be short though more follow."""
        page = orjson.loads(answer)
        if member in page:
            entries = page[member]
            page[member] = [each for each in entries if not self._is_foreign(each[owner], region)]
        return orjson.dumps(page)

    def _hide_table(self, statement: object, region: str) -> None:
        """So each of the three operations says in its own way that there is no such table."""
        if not isinstance(statement, dict) or not isinstance(statement.get("Statement"), str):
            return
        text = statement["Statement"]
        if len(text) > STATEMENT_CHARACTERS_MAX:
            return
        try:
            parsed = parser.parse(text)
        except ValidationException:
            return
        if self._is_foreign(parsed.table, region):
            statement["Statement"] = READS_NOTHING if parsed.verb == "SELECT" else WRITES_NOTHING
            statement.pop("Parameters", None)


def _is_shown(table: Table, region: str) -> bool:
    return region_of(table.arn) == region and not table.is_witness


def _check_name_free(table: Table, region: str) -> None:
    """Not ResourceInUseException, which programs take for a table that they can use."""
    if (owner := region_of(table.arn)) != region:
        raise ValidationException(
            f"Table {table.name} exists in Region {owner}, and this server has one table of a "
            f"name. For another in {region}, start a server for each Region, with --regions."
        )


def _found(value: Any, path: tuple[str, ...]) -> Iterator[Any]:
    """What a JSON value has at the end of a path."""
    if not path:
        yield value
    elif path[0] == EACH and isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _found(each, path[1:])
    elif isinstance(value, dict):
        if path[0] == KEYS:
            yield from value
        elif path[0] in value:
            yield from _found(value[path[0]], path[1:])
