"""Keeps progress in a table of the target, and lets one run at a time write to each table.

So a run needs no disk, and `status` and `finish` work from any machine. A run holds a lease, which
each save renews. Another takes it only after watching `beat` stand still for the lease's seconds,
so no two clocks are compared.
"""

from __future__ import annotations

import secrets
import socket
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

from stator_core.features.migration import progress as progress_format
from stator_core.features.migration.failure import BEGIN_AGAIN, MigrationFailed, NeedsDecision
from stator_core.features.migration.progress import Progress
from stator_node.clock import SystemClock
from stator_node.features.migration.endpoint import POLL_SECONDS, Endpoint
from stator_node.features.migration.settings import PROGRESS_TABLE as NAME

FINISH_SECONDS: Final = 15.0
_CREATION: Final = {
    "TableName": NAME,
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "target", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "target", "AttributeType": "S"}],
}


class Entry(NamedTuple):
    """An item of the table. Its times are the target's."""

    stored: bytes | None = None
    holder: str | None = None
    beat: int = 0
    lease_seconds: float = 0.0
    saved_at: float = 0.0
    report: str = ""
    finish_until: float = 0.0
    finishes: int = 0  # how many `finish` commands have begun

    def progress(self) -> Progress | None:
        return None if self.stored is None else progress_format.decode(self.stored)

    def is_running(self, now: float) -> bool:
        """Return whether a run seems to be at work.

        This is for people: the lease does not use it.
        """
        return self.holder is not None and now - self.saved_at < self.lease_seconds + 5


def create(endpoint: Endpoint) -> None:
    if endpoint.describe(NAME) is None:
        endpoint.call_or_none("CreateTable", _CREATION, "ResourceInUseException")
    while (table := endpoint.describe(NAME)) is None or table["TableStatus"] == "CREATING":
        endpoint.wait_because(f"is creating {NAME}")


class ProgressItem:
    """The item that holds the progress of one target table."""

    def __init__(self, endpoint: Endpoint, table: str) -> None:
        self.endpoint = endpoint
        self._where = {"TableName": NAME, "Key": {"target": {"S": table}}}

    def read(self) -> Entry:
        request = self._where | {"ConsistentRead": True}
        answer = self.endpoint.call_or_none("GetItem", request, "ResourceNotFoundException")
        return Entry() if answer is None else _entry(answer.get("Item", {}))

    def count_finish(self) -> None:
        """Count a new `finish`, which voids what an earlier one proved.

        Writers may have worked since then.
        """
        self.update("ADD finishes :one", "attribute_exists(progress)", {":one": 1})

    def ask_to_finish(self, is_asked: bool) -> None:
        """Ask the run to finish, or withdraw that.

        The request expires unless it is repeated, so a `finish` that is killed finishes nothing
        later.
        """
        until = round(self.endpoint.now() + FINISH_SECONDS) if is_asked else 0
        self.update("SET finish_until = :until", "attribute_exists(progress)", {":until": until})

    def delete(self) -> None:
        self.endpoint.call("DeleteItem", self._where)

    def update(self, change: str, condition: str, values: dict[str, Any]) -> Entry | None:
        """Update the item and return it, or return None if the condition does not hold."""
        request = self._where | {
            "UpdateExpression": change,
            "ConditionExpression": condition,
            "ExpressionAttributeValues": {name: _value(each) for name, each in values.items()},
            "ReturnValues": "ALL_NEW",
        }
        answer = self.endpoint.call_or_none(
            "UpdateItem", request, "ConditionalCheckFailedException"
        )
        return None if answer is None else _entry(answer["Attributes"])


class Lease:
    """A run's lease on one table.

    One thread at a time takes, saves and releases it, and any thread may `check` it.
    """

    def __init__(self, item: ProgressItem, seconds: float) -> None:
        self.item = item
        self.is_held = False
        self._seconds = seconds
        self._holder = f"{socket.gethostname()}/{secrets.token_hex(4)}"
        self._beat = 0
        self._valid_until = 0.0

    def take(self, say: Callable[[str], None]) -> Entry:
        """Take the lease, and return the item. Raises MigrationFailed if another run is at work."""
        seen = self.item.read()
        if seen.holder is not None:
            say(f"waiting up to {seen.lease_seconds:g} s to see whether {seen.holder} has ended")
            until = SystemClock.monotonic() + seen.lease_seconds
            while SystemClock.monotonic() < until and self.item.read().beat == seen.beat:
                self.item.endpoint.stop.sleep(POLL_SECONDS)
            if (last := self.item.read()).holder is None:
                seen = last
        self._beat = seen.beat
        entry = self._renew(
            "", "attribute_not_exists(beat) OR beat = :seen OR holder = :me", {":seen": seen.beat}
        )
        if entry is None:
            raise MigrationFailed(f"another run is at work on it: {self.item.read().holder}")
        self.is_held = True
        return entry

    def save(self, progress: Progress | None, report: str) -> Entry:
        change, values = ", report = :report", dict[str, Any]({":report": report})
        if progress is not None:
            change += ", progress = :progress"
            values[":progress"] = progress_format.encode(progress)
        if (entry := self._renew(change, "holder = :me AND beat <= :beat", values)) is None:
            self.is_held = False
            raise MigrationFailed("another run has taken over, or the progress was deleted")
        return entry

    def save_if_finish_is_asked(self, progress: Progress, finishes: int) -> bool:
        """Save the progress only if `finish` still asks for that, and return whether it was saved.

        `finish` may have given up, and told its user to go on writing to the source. If the answer
        to a try is lost, `finish` may have seen its effect and stopped asking. So the save also
        passes where this very progress is stored already.
        """
        values = {":progress": progress_format.encode(progress), ":finishes": finishes}
        is_asked = (
            "finish_until > :now AND (attribute_not_exists(finishes) OR finishes = :finishes)"
        )
        condition = f"holder = :me AND (progress = :progress OR {is_asked})"
        return self._renew(", progress = :progress", condition, values) is not None

    def release(self) -> None:
        """Give the lease up. If that fails, the next run waits for the lease to end."""
        self.is_held, self._valid_until = False, 0.0
        with suppress(MigrationFailed):
            self.item.update("REMOVE holder", "holder = :me", {":me": self._holder})

    def check(self) -> None:
        """Return at once while the lease holds, and otherwise wait for its renewal."""
        self.item.endpoint.stop.sleep(0)
        while SystemClock.monotonic() >= self._valid_until:
            self.item.endpoint.wait_because("has not confirmed this run's lease")

    def _renew(self, change: str, condition: str, values: dict[str, Any]) -> Entry | None:
        began = SystemClock.monotonic()
        self._beat += 1
        own = {":me": self._holder, ":beat": self._beat, ":seconds": self._seconds}
        entry = self.item.update(
            f"SET holder = :me, beat = :beat, lease_seconds = :seconds, saved_at = :now{change}",
            condition,
            values | own | {":now": round(self.item.endpoint.now(), 3)},
        )
        if entry is not None:  # The last third is left for the writes that are under way.
            self._valid_until = began + self._seconds * 2 / 3
        return entry


def _value(value: bytes | str | float) -> dict[str, Any]:
    if isinstance(value, bytes):
        return {"B": b64encode(value).decode()}
    return {"S": value} if isinstance(value, str) else {"N": str(value)}


def _entry(item: dict[str, Any]) -> Entry:
    def member(name: str, kind: str, default: Any) -> Any:
        return item[name][kind] if name in item else default

    try:
        return Entry(
            b64decode(item["progress"]["B"]) if "progress" in item else None,
            member("holder", "S", None),
            int(member("beat", "N", 0)),
            float(member("lease_seconds", "N", 0)),
            float(member("saved_at", "N", 0)),
            member("report", "S", ""),
            float(member("finish_until", "N", 0)),
            int(member("finishes", "N", 0)),
        )
    except KeyError, ValueError:
        raise NeedsDecision(f"its item in {NAME} is damaged. {BEGIN_AGAIN}") from None
