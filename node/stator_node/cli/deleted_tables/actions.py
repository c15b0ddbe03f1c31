"""Lists, undeletes and purges deleted tables. What a command waits for goes to standard error."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, TextIO

from stator_core.json_types import Json
from stator_node.cli.deleted_tables.arguments import DeletedTableSettings
from stator_node.cli.deleted_tables.listing import answer_text
from stator_node.cli.endpoint import OWN_REGION, Call, Endpoint, Refused, Unanswered
from stator_node.pending import doubling_pauses

if TYPE_CHECKING:
    from stator_node.cli.kubectl.command_line import PluginSettings

DELETING_SECONDS_MAX: Final = 30.0
CREATING_SECONDS_MAX: Final = 300.0
OPERATIONS: Final = {"undelete": "StatorUndeleteTable", "purge": "StatorPurgeTable"}
NOT_YET: Final = "cannot be purged yet"
GOES_ON: Final = (
    "The undeletion goes on in the server. `stator cluster status` or `kubectl stator status` "
    "shows the table's partitions."
)


def run(settings: DeletedTableSettings) -> int:
    """Returns the exit code."""
    endpoint = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ})
    try:
        DeletedTables(endpoint.call).carry_out(settings, sys.stdout)
    except Refused as error:
        print(error, file=sys.stderr)
        return 1
    return 0


@dataclass(frozen=True, slots=True)
class DeletedTables:
    """`call` reaches a gateway, or a pool's supervisor."""

    call: Call
    sleep: Callable[[float], None] = time.sleep
    monotonic: Callable[[], float] = time.monotonic

    def carry_out(self, settings: DeletedTableSettings | PluginSettings, out: TextIO) -> None:
        """Raises Refused."""
        if settings.subject is None:
            answer = self.call("StatorListDeletedTables", {})
        else:
            self._wait_while_deleting(settings.subject)
            given = {"TableId": settings.table_id, "TargetTableName": settings.new_name}
            body = {member: value for member, value in given.items() if value is not None}
            answer = self._ask(OPERATIONS[settings.action], {"TableName": settings.subject, **body})
        try:
            if "TableDescription" in answer:
                answer["TableDescription"] = self._when_active(answer["TableDescription"])
        except KeyboardInterrupt:
            raise Refused(GOES_ON) from None
        finally:  # The server gives its notes only once, so a failed wait must not lose them.
            as_json = settings.output == "json"
            out.write(json.dumps(answer) + "\n" if as_json else answer_text(answer))

    def _ask(self, operation: str, body: Json) -> Json:
        """Repeat a purge while the table's backups and transactions end."""
        for is_first in self._attempts(DELETING_SECONDS_MAX):
            try:
                return self.call(operation, body)
            except Refused as error:
                if NOT_YET not in str(error):
                    raise
                if is_first:
                    print(f"{body['TableName']}: waiting until it can be purged", file=sys.stderr)
        return self.call(operation, body)

    def _wait_while_deleting(self, name: str) -> None:
        """If the deletion does not end or cannot be seen, the server's refusal says what to do."""
        with suppress(Refused):
            for is_first in self._attempts(DELETING_SECONDS_MAX):
                if self._described(name)["TableStatus"] != "DELETING":
                    return
                if is_first:
                    print(f"{name}: waiting for its deletion to end", file=sys.stderr)

    def _when_active(self, table: Json) -> Json:
        name, shown = table["TableName"], ""
        for _ in self._attempts(CREATING_SECONDS_MAX):
            awaited = "all partitions of the table and its indexes to serve"
            try:
                present = self._described(name)
                if present["TableId"] != table["TableId"] or present["TableStatus"] == "DELETING":
                    raise Refused(f"Table {name} was undeleted, and then deleted again.")
                if present["TableStatus"] != "CREATING":
                    return present
            except Unanswered as error:
                awaited = f"an answer ({error})"
            except Refused as error:
                if error.error_name != "AccessDeniedException":
                    raise
                print(f"{name}: not waiting, because you may not describe it", file=sys.stderr)
                return table
            if awaited != shown:
                print(f"{name}: waiting for {(shown := awaited)}", file=sys.stderr)
        raise Refused(f"Table {name} is not ACTIVE yet. {GOES_ON}")

    def _described(self, name: str) -> Json:
        return dict(self.call("DescribeTable", {"TableName": name})["Table"])

    def _attempts(self, seconds: float) -> Iterator[bool]:
        """Yield whether an attempt is the first, with growing pauses, until the time is over."""
        deadline, pauses = self.monotonic() + seconds, doubling_pauses(0.05, 1.0)
        yield True
        while self.monotonic() < deadline:
            self.sleep(next(pauses))
            yield False
