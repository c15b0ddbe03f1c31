"""Makes the records that a trigger sends: Lambda's of a stream, and those for Kinesis."""

from __future__ import annotations

import base64
from typing import Any, Final, NamedTuple

import orjson
from xxhash import xxh3_128_hexdigest

from stator_core.clock import counter_of, milliseconds_of
from stator_core.features.triggers import filters
from stator_core.features.triggers.trigger import Json, Settings
from stator_core.model.feeds import stream
from stator_core.model.feeds.stream import Stream
from stator_core.model.feeds.stream_shards import Shard, Shards
from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_core.model.tables.table import Table

SERVICE_IDENTITY: Final = {"type": "Service", "principalId": "dynamodb.amazonaws.com"}
BOTH_IMAGES: Final = "NEW_AND_OLD_IMAGES"
NO_STAMP: Final = 0


class Record(NamedTuple):
    """`stamp` is its place in the feed; NO_STAMP: of an item that existed, or a dead letter."""

    stamp: int
    shard_id: str
    sequence_number: str
    event_id: str
    json: bytes
    partition_key: str = ""  # for Kinesis: the same for all changes of an item


class StreamRecords:
    """Of the stream `label`, as a partition's `shards` have it now."""

    def __init__(self, table: Table, label: str, shards: Shards, settings: Settings) -> None:
        self._shards = [each for each in reversed(shards) if each.label == label]
        self._stream = Stream(table, label, "", "", ())
        self._arn = self._stream.arn
        self._matches = filters.matcher(settings.patterns)

    def shard_of(self, stamp: int) -> Shard | None:
        shard = next((each for each in self._shards if each.start <= stamp), None)
        return shard if shard and (shard.end is None or stamp < shard.end) else None

    def is_shown(self, change: Change) -> bool:
        return not change.flags & ChangeFlag.SILENT and self.shard_of(change.stamp) is not None

    def of_change(self, change: Change) -> Record | None:
        """Of one that `is_shown`. None: no filter matches it."""
        shard = self.shard_of(change.stamp)
        assert shard is not None
        return self._record(change.stamp, shard, stream.record(self._stream, shard, change))

    def of_item(self, key: bytes, stored: bytes) -> Record | None:
        """An INSERT at the time of its last write. Raises item_format.Damaged."""
        if not self._shards:
            return None
        item, shard = item_format.read(key, stored), self._shards[0]
        change = Change(item.timestamp, ChangeFlag.EXISTS, key, b"", item.payload)
        shown = stream.record(self._stream, shard, change)
        shown["eventID"] = xxh3_128_hexdigest(b"%b %d %b" % (self._arn.encode(), change.stamp, key))
        return self._record(NO_STAMP, shard, shown)

    def _record(self, stamp: int, shard: Shard, shown: Json) -> Record | None:
        if "userIdentity" in shown:
            shown["userIdentity"] = SERVICE_IDENTITY
        shown["eventSourceARN"] = self._arn
        if not self._matches(shown):
            return None
        number = shown["dynamodb"]["SequenceNumber"]
        return Record(stamp, shard.shard_id, number, shown["eventID"], orjson.dumps(shown))


class KinesisRecords:
    """Of all changes, with both images."""

    def __init__(self, table: Table, partition_id: int, settings: Settings) -> None:
        self._stream = Stream(table, "", BOTH_IMAGES, "", ())
        self._shard = Shard(str(partition_id), "", BOTH_IMAGES, None, 0)
        self._has_microseconds = settings.has_microseconds

    def is_shown(self, change: Change) -> bool:
        return not change.flags & ChangeFlag.SILENT

    def of_change(self, change: Change) -> Record:
        shown = stream.record(self._stream, self._shard, change)
        inner, milliseconds = shown["dynamodb"], milliseconds_of(change.stamp)
        number, _ = inner.pop("SequenceNumber"), inner.pop("StreamViewType")
        inner["ApproximateCreationDateTime"] = milliseconds
        if self._has_microseconds:  # A stamp's counter keeps the order within a millisecond.
            microseconds = min(999, counter_of(change.stamp))
            inner["ApproximateCreationDateTime"] = 1000 * milliseconds + microseconds
            inner["ApproximateCreationDateTimePrecision"] = "MICROSECOND"
        for name in {"Keys", "NewImage", "OldImage"} & inner.keys():
            inner[name] = _encoded_twice({"M": inner[name]})["M"]
        event_id = as_uuid(shown["eventID"])
        record = {
            "awsRegion": shown["awsRegion"],
            "eventID": event_id,
            "eventName": shown["eventName"],
            "userIdentity": SERVICE_IDENTITY if "userIdentity" in shown else None,
            "recordFormat": "application/json",
            "tableName": self._stream.table.name,
            "dynamodb": inner,
            "eventSource": stream.EVENT_SOURCE,
        }
        partition_key = xxh3_128_hexdigest(change.item_key).upper()
        return Record(change.stamp, "", number, event_id, orjson.dumps(record), partition_key)

    def of_item(self, key: bytes, stored: bytes) -> None:
        """Kinesis gets only changes."""


def as_uuid(digits: str) -> str:
    return "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))


def _encoded_twice(value: Json) -> Json:
    """DynamoDB puts binary values into base64 once more for Kinesis."""
    ((kind, content),) = value.items()
    again: Any = content
    if kind == "B":
        again = base64.b64encode(content.encode()).decode()
    elif kind == "BS":
        again = [base64.b64encode(each.encode()).decode() for each in content]
    elif kind == "L":
        again = [*map(_encoded_twice, content)]
    elif kind == "M":
        again = {name: _encoded_twice(each) for name, each in content.items()}
    return {kind: again}
