"""`stator archive …` and `stator rehearse`: Stator's own operations, for people.

They ask a gateway (`endpoint.py`), so they run wherever a client does. The server does the work,
and goes on when the command is interrupted. Progress and reasons go to standard error.
"""

from __future__ import annotations

import json
import os
import time
import uuid
from collections.abc import Callable
from typing import Any

from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.cli.backups.arguments import ArchiveSettings
from stator_node.cli.backups.listing import listing, pool_restore, window_cells
from stator_node.cli.backups.progress import StatusLine, progress_text
from stator_node.cli.endpoint import Call, Endpoint, Refused, Unanswered
from stator_node.printing import table_text

PAUSE_SECONDS_MIN = 0.05
PAUSE_SECONDS_MAX = 2.0
BAR_SECONDS = 0.5
PATIENCE_SECONDS = 600.0  # with a server that restarts, or still reads the store
_FILLING = ("restore", "import")
# By the kind of a job: the operation that ends it, and the member that names it.
_CANCELS = {
    "restore": ("StatorCancelRestore", "TableName"),
    "rehearsal": ("StatorCancelRehearsal", "TableName"),
    "export": ("StatorCancelExport", "ExportArn"),
    "import": ("StatorCancelImport", "ImportArn"),
    "bulk": ("CancelBulkOperation", "BulkOperationArn"),
    "backup": ("DeleteBackup", "BackupArn"),
}


def run(settings: ArchiveSettings) -> int:
    """Returns the exit code."""
    return ArchiveCommand(settings, Endpoint(settings.endpoint_url, os.environ).call).run()


class ArchiveCommand:
    def __init__(
        self,
        settings: ArchiveSettings,
        call: Call,
        sleep: Callable[[float], None] = time.sleep,
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        self._settings = settings
        self._call = call
        self._sleep = sleep
        self._now = now
        self._line = StatusLine(now)
        self._archive: Json = {}

    def run(self) -> int:
        actions = {
            "status": self._status,
            "list": self._list,
            "restore": self._restore_all if self._settings.all else self._restore,
            "cancel": self._cancel,
            "take-over": self._take_over,
            "rehearse": self._rehearse,
        }
        try:
            # A wrong endpoint is said at once. Later, a silent server is waited for.
            self._archive = self._call("StatorDescribeArchive", {})
            if not self._archive["Configured"]:
                raise Refused("this pool has no archive")
            actions[self._settings.action]()
        except Refused as error:
            self._line.say(str(error))
            return 1
        except KeyboardInterrupt:
            self._line.say("interrupted; the server goes on with what it has begun")
            return 1
        return 0

    def _status(self) -> None:
        answer = self._ask("StatorDescribeArchive")
        tables = [
            (
                t["TableName"],
                t["RecoveryPeriodInDays"],
                *window_cells(t),
                f"{t['LagSeconds']:.1f} s",
            )
            for t in answer["Tables"]
        ]
        restores = [
            (r["TargetTableName"], r["SourceTableName"], r["Status"], progress_text(r))
            for r in answer["Restores"]
        ]
        text = table_text("TABLE DAYS EARLIEST LATEST LAG", tables)
        text += "".join(f"{each['Message']}\n" for each in answer.get("PendingTables", ()))
        text += table_text("RESTORE FROM STATUS PROGRESS", restores)
        jobs = [(j["Kind"], j["Id"], j.get("Message", "")) for j in answer.get("Jobs", ())]
        text += table_text("KIND JOB MESSAGE", [job for job in jobs if job[0] != "restore"])
        for each in answer["FailedBackups"]:
            text += f"The backup {each['BackupArn']} has failed: {each['Message']}\n"
        self._print(answer, text or "No table has point-in-time recovery.")
        if trouble := answer.get("Trouble"):
            raise Refused(f"{trouble['Reason']}: {trouble['Message']}")

    def _list(self) -> None:
        answer = self._ask("StatorListArchive", TableName=self._settings.table)
        self._print(answer, listing(answer))
        if answer["Unreadable"]:
            raise Refused("\n  ".join(["some objects cannot be read:", *answer["Unreadable"]]))

    def _restore(self) -> None:
        given = self._settings
        ended = self._until_ended(
            "StatorRestore",
            TargetTableName=given.target,
            BackupArn=given.backup,
            SourceTableName=given.table,
            SourceTableId=given.table_id,
            RestoreDateTime=given.time,
            UseLatestRestorableTime=(given.backup is None and given.time is None) or None,
            DryRun=given.dry_run,
            FullSpeed=given.full_speed or None,
        )
        if "Warning" in ended:
            self._line.say(ended["Warning"])
        source = f"{ended['SourceTableName']} as of {time_text(ended['RestoreDateTime'])}"
        if given.dry_run:
            self._print(ended, f"{source} can be restored into {given.target}.")
        else:
            self._print(ended, f"{given.target} is {source}: {ended['Items']:,} items.")

    def _restore_all(self) -> None:
        given = self._settings
        asked: Json = {"Owner": given.owner, "RestoreDateTime": given.time}
        asked["AllowEmpty"] = given.allow_empty or None
        if given.dry_run:
            ended = self._ask("StatorRestoreAll", DryRun=True, **asked)["Restore"]
        else:
            ended = self._until_ended("StatorRestoreAll", **asked)
        self._print(ended, pool_restore(ended))

    def _cancel(self) -> None:
        target = self._settings.target or ""
        jobs = self._archive.get("Jobs", ())
        # A table's name means what fills it, or else its rehearsal.
        its = [job for job in jobs if target == job["Id"] or _fills(job, target)]
        if not its and target.startswith("arn:"):
            raise Refused(f"no export, import, bulk put or backup is under way as {target}")
        kind, name = (its[0]["Kind"], its[0]["Id"]) if its else ("restore", target)
        if kind == "pool-restore":
            answer = self._ask("StatorRestoreAll", Owner=name, Cancel=True)
            self._print(answer["Restore"], "The restore is cancelled. Its finished tables stay.")
            return
        operation, member = _CANCELS[kind]
        answer = self._ask(operation, **{member: name})
        deleted = f", and {its[0]['TableName'] if its else target} is being deleted"
        what = "bulk put" if kind == "bulk" else kind
        said = f"The {what} is cancelled{deleted if kind in _FILLING else ''}."
        self._print(answer.get("Restore", answer), said)

    def _take_over(self) -> None:
        said = (
            "The archive is this server's. Removal goes on within an hour, unless another uses it."
        )
        self._print(self._ask("StatorTakeOverArchive"), said)

    def _rehearse(self) -> None:
        while True:
            began = self._now()
            ended = self._until_ended("StatorRehearse", TableName=self._settings.table)
            self._print(ended, f"{self._settings.table} passed. {ended['Message']}")
            if self._settings.every is None:
                return
            self._sleep(max(0.0, began + self._settings.every - self._now()))

    def _until_ended(self, operation: str, **members: Any) -> Json:
        """Begin a job and ask after it, by one token. Raises Refused where it fails."""
        token, pause = str(uuid.uuid4()), PAUSE_SECONDS_MIN
        longest = BAR_SECONDS if self._line.is_terminal else PAUSE_SECONDS_MAX
        self._line.begin()
        while True:
            answer = self._ask(operation, ClientToken=token, **members)
            job: Json = answer.get("Restore", answer)
            if job["Status"] == "FAILED":
                self._print(job, pool_restore(job) if "Tables" in job else "")
                raise Refused(f"failed: {job['Message']}")
            if job["Status"] != "IN_PROGRESS":
                return job
            if pause == longest:
                self._line.show(job | job.get("Restoring", {}))
            self._sleep(pause)
            pause = min(1.5 * pause, longest)

    def _ask(self, operation: str, **members: Any) -> Json:
        deadline = self._now() + PATIENCE_SECONDS
        while True:
            try:
                return self._call(operation, {k: v for k, v in members.items() if v is not None})
            except Unanswered as error:
                if self._now() > deadline:
                    raise
                self._line.say(f"waiting: {error}")
                self._sleep(PAUSE_SECONDS_MAX)

    def _print(self, answer: Json, text: str) -> None:
        self._line.clear()
        if shown := json.dumps(answer) if self._settings.output == "json" else text.rstrip():
            print(shown, flush=True)


def _fills(job: Json, table: str) -> bool:
    return job["Kind"] in _FILLING and job["TableName"] == table
