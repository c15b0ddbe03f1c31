"""The operator API's handlers for backups: see `requests.py`."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from dataclasses import dataclass, replace
from http import HTTPStatus

import orjson

from stator_core.errors import BackupNotFoundException, DynamoDBError
from stator_core.json_types import Members
from stator_core.model.tables.owner import FOR_TEAM
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.operator_api.deletions import CHARACTERS_MAX
from stator_node.features.operator_api.http_messages import (
    OperatorRequest,
    Refused,
    check_members,
    refusing,
)
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, answer_to


@dataclass(frozen=True, slots=True)
class OperatorBackups:
    """The handlers for backups.

    `operations` are those of `jobs/service.py`. `archive_manager` is None if the pool has no
    archive.
    """

    operations: Mapping[str, ApiOperation]
    archive_manager: ArchiveManager | None
    caller: Caller

    def facts(self) -> Members:
        """Return what GET /v1/pool says of the archive."""
        return {} if self.archive_manager is None else {"archive": self.archive_manager.status()}

    def archive(self) -> ArchiveManager:
        """Return the archive manager. Raises Refused if there is none."""
        if self.archive_manager is None:
            raise Refused(HTTPStatus.NOT_FOUND, "NotFound", "the supervisor has no archive")
        return self.archive_manager

    async def run(self, request: OperatorRequest) -> Members:
        """Run the backup operation that the path names. Raises Refused."""
        name = request.path[1]
        self.archive()
        if name not in self.operations:
            raise Refused(HTTPStatus.NOT_FOUND, "NotFound", f"there is no operation {name}")
        with refusing():
            return await self._answer(name, request.members, request.query.get("reason", ""))

    async def delete_of(self, request: OperatorRequest) -> Members:
        """Delete what people have backed up of this very table. Raises Refused."""
        members = check_members(
            request.members, {"table_id": str, FOR_TEAM: str}, frozenset({"table_id"})
        )
        table_name, table_id = request.path[1], members["table_id"]
        reason = request.query.get("reason", "")
        try:
            for backup in await self._backups(table_name, members.get(FOR_TEAM)):
                if backup["TableId"] == table_id:
                    with contextlib.suppress(BackupNotFoundException):
                        await self._answer(
                            "DeleteBackup", {"BackupArn": backup["BackupArn"]}, reason
                        )
        except DynamoDBError as error:
            text = f"a backup of table {table_name} cannot be deleted yet: {error.message}"
            raise Refused(HTTPStatus.CONFLICT, "Deleting", text) from None
        return {}

    async def _backups(self, table_name: str, team: str | None) -> list[Members]:
        found: list[Members] = []
        asked = {"TableName": table_name, "BackupType": "USER"} | ({FOR_TEAM: team} if team else {})
        while True:
            page = await self._answer("ListBackups", asked)
            found += page["BackupSummaries"]
            if "LastEvaluatedBackupArn" not in page:
                return found
            asked["ExclusiveStartBackupArn"] = page["LastEvaluatedBackupArn"]

    async def _answer(self, name: str, body: Members, reason: str = "") -> Members:
        caller = replace(self.caller, reason=reason[:CHARACTERS_MAX])
        return await answer_of(self.operations[name](body, caller))


async def answer_of(asked: bytes | Pending[bytes]) -> Members:
    answer: Members = orjson.loads(await answer_to(asked))
    return answer
