"""Gathers records into a batch, and makes the event of one call: Lambda's, with its window."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

import orjson

from stator_core.clock import milliseconds_of
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Settings
from stator_core.json_types import Json
from stator_core.times import time_text

BATCH_BYTES_MAX: Final = 6_000_000  # Lambda's limit, less room for the rest of the event
STATE_BYTES_MAX: Final = 1 << 20  # More ends a tumbling window early.


@dataclass(slots=True)
class Window:
    """A tumbling window of one shard: the seconds [start, end), and the function's last state."""

    stream_arn: str
    shard_id: str
    start: int
    end: int
    state: Any = field(default_factory=dict)

    @classmethod
    def of(cls, record: Record, seconds: int, stream_arn: str) -> Window:
        start = _window_start(record, seconds)
        return cls(stream_arn, record.shard_id, start, start + seconds)

    def holds(self, record: Record) -> bool:
        start = _window_start(record, self.end - self.start)
        return (record.shard_id, start) == (self.shard_id, self.start)

    @property
    def is_overfull(self) -> bool:
        return len(orjson.dumps(self.state)) > STATE_BYTES_MAX

    def members(self, *, is_final: bool) -> Json:
        return {
            "window": {"start": time_text(self.start), "end": time_text(self.end)},
            "state": self.state,
            "shardId": self.shard_id,
            "eventSourceARN": self.stream_arn,
            "isFinalInvokeForWindow": is_final,
            "isWindowTerminatedEarly": is_final and self.is_overfull,
        }


class Event(NamedTuple):
    """What one call sends. The last call of a window has no records.

    With `is_bare`, its one record is the whole event.

    `subject` is that of a message to a topic.
    """

    records: Sequence[Record]
    window: Window | None = None
    is_bare: bool = False
    subject: str = ""

    def json(self) -> bytes:
        if self.is_bare:
            return self.records[0].json
        end = b"]}"
        if self.window is not None:
            end = b"]," + orjson.dumps(self.window.members(is_final=not self.records))[1:]
        parts = [each.json for each in self.records] or [b""]
        parts[0] = b'{"Records":[' + parts[0]  # So megabytes are copied only once.
        parts[-1] += end
        return b",".join(parts)


class Batch:
    """The records gathered for one call, all of one shard and one tumbling window."""

    def __init__(self, settings: Settings, size_max: int = BATCH_BYTES_MAX) -> None:
        self.records: list[Record] = []
        self.is_full = False
        self._settings = settings
        self._size, self._size_max = 0, size_max

    @property
    def size(self) -> int:
        return self._size

    def add(self, record: Record) -> bool:
        """Add a record, or return False if it belongs in the next batch."""
        size = self._size + len(record.json) + 1
        if self.records and (self.is_full or size > self._size_max or self._differs(record)):
            self.is_full = True
            return False
        self.records.append(record)
        self._size, self.is_full = size, len(self.records) >= self._settings.batch_size
        return True

    def _differs(self, record: Record) -> bool:
        first, seconds = self.records[0], self._settings.tumbling_window_seconds
        if seconds and _window_start(record, seconds) != _window_start(first, seconds):
            return True
        return record.shard_id != first.shard_id


def _window_start(record: Record, seconds: int) -> int:
    return milliseconds_of(record.stamp) // 1000 // seconds * seconds
