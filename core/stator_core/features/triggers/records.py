"""Makes the records that a trigger sends: Lambda's of a stream, and those for Kinesis."""

from __future__ import annotations

import base64
from collections.abc import Callable
from typing import Any, Final, NamedTuple

import orjson
from xxhash import xxh3_128_hexdigest

from stator_core.clock import counter_of, milliseconds_of
from stator_core.features.triggers import filters
from stator_core.features.triggers.trigger import Settings
from stator_core.json_types import Json
from stator_core.model.feeds import stream
from stator_core.model.feeds.stream import Stream
from stator_core.model.feeds.stream_shards import Shard, Shards
from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Change, ChangeFlag
from stator_core.model.keys import keys
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.former import table_of_stream
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item, item_size, utf8_length, value_size

SERVICE_IDENTITY: Final = {"type": "Service", "principalId": "dynamodb.amazonaws.com"}
BOTH_IMAGES: Final = "NEW_AND_OLD_IMAGES"
NO_STAMP: Final = 0
_NAME_ENDS_BEFORE: Final = 128
_SILENT: Final = ChangeFlag.SILENT.value  # `&` of two flags takes microseconds.
_USUAL_EVENTS: Final = {
    flags | where: name
    for flags, name in (
        (ChangeFlag.EXISTS, b"INSERT"),
        (ChangeFlag.EXISTED | ChangeFlag.EXISTS, b"MODIFY"),
        (ChangeFlag.EXISTED, b"REMOVE"),
    )
    for where in (0, ChangeFlag.ARRIVED)
}


class Record(NamedTuple):
    """One record to send.

    `stamp` is its place in the feed, or NO_STAMP for an existing item or a dead letter.
    """

    stamp: int
    shard_id: str
    sequence_number: str
    event_id: str
    json: bytes
    partition_key: str = ""  # for Kinesis: the same for all changes of an item

    @property
    def is_removal(self) -> bool:
        """Whether it is a REMOVE. The event's name comes first, before anything of the item."""
        return b'"eventName":"REMOVE"' in self.json[:_NAME_ENDS_BEFORE]


Splicer = Callable[[Change, str], Record | None]  # with an eventID, or "" for that of a change


class StreamRecords:
    """Makes the records of a partition's `shards`. Each names the stream of its shard.

    With `is_lean` the target reads neither OldImage nor SizeBytes, so records may lack them. Then
    no image is parsed, which is most of the work.
    """

    def __init__(
        self, table: Table, shards: Shards, settings: Settings, *, is_lean: bool = False
    ) -> None:
        self._is_lean = is_lean
        self._shards = shards[::-1]
        self._streams = {shard.label: stream_of(table, shard) for shard in shards}
        self._matches = filters.matcher(settings.patterns)
        self._is_filtered = bool(settings.patterns)
        self._splicers: dict[str, Splicer] = {}  # by shard

    def shard_of(self, stamp: int) -> Shard | None:
        for shard in self._shards:
            if shard.start <= stamp:
                return shard if shard.end is None or stamp < shard.end else None
        return None

    def is_shown(self, change: Change) -> bool:
        return not _SILENT & int(change.flags) and self.shard_of(change.stamp) is not None

    def of_change(self, change: Change) -> Record | None:
        """Return the record of a change that `is_shown`, or None if no filter matches it."""
        shard = self.shard_of(change.stamp)
        assert shard is not None
        if record := self._spliced(shard, change, ""):
            return record
        return self._record(change.stamp, shard, self._shown(shard, change))

    def of_item(self, key: bytes, stored: bytes, at: int | None = None) -> Record | None:
        """Return an existing item as an INSERT at the timestamp `at`, or that of its last write.

        Raises item_format.Damaged.
        """
        if not self._shards:
            return None
        item, shard = item_format.read(key, stored), self._shards[0]
        stamp = item.timestamp if at is None else at
        change = Change(stamp, ChangeFlag.EXISTS, key, b"", item.payload)
        arn = self._streams[shard.label].arn.encode()
        event_id = xxh3_128_hexdigest(b"%b %d %b" % (arn, item.timestamp, key))
        if record := self._spliced(shard, change, event_id):
            return Record(NO_STAMP, *record[1:])
        shown = self._shown(shard, change) | {"eventID": event_id}
        return self._record(NO_STAMP, shard, shown)

    def _shown(self, shard: Shard, change: Change) -> Json:
        return stream.record(self._streams[shard.label], shard, change)

    def _spliced(self, shard: Shard, change: Change, event_id: str) -> Record | None:
        if self._is_filtered:
            return None
        if shard.shard_id not in self._splicers:
            of = self._streams[shard.label]
            self._splicers[shard.shard_id] = _splicer(of, shard, is_lean=self._is_lean)
        return self._splicers[shard.shard_id](change, event_id)

    def _record(self, stamp: int, shard: Shard, shown: Json) -> Record | None:
        if "userIdentity" in shown:
            shown["userIdentity"] = SERVICE_IDENTITY
        shown["eventSourceARN"] = self._streams[shard.label].arn
        if not self._matches(shown):
            return None
        number = shown["dynamodb"]["SequenceNumber"]
        return Record(stamp, shard.shard_id, number, shown["eventID"], orjson.dumps(shown))


def stream_of(table: Table, shard: Shard) -> Stream:
    """Return the stream that a shard's records name."""
    label = shard.stream_label
    return Stream(table_of_stream(table, label), label, "", "", ())


def _splicer(of: Stream, shard: Shard, *, is_lean: bool) -> Splicer:
    """Return a shard's fast path, which makes the same records from the images as stored.

    It returns None for an expiry, and where a number set may need DynamoDB's order.
    """
    key_of, key_names = keys.layout(of.table, None).decode, of.table.key_names
    shard_id = shard.shard_id
    shows_new = shard.view_type in stream.NEW_IMAGES
    shows_old = shard.view_type in stream.OLD_IMAGES and not is_lean
    named = f"{of.arn} {shard_id} ".encode()
    origin = {"eventVersion": stream.EVENT_VERSION, "eventSource": stream.EVENT_SOURCE}
    middle = orjson.dumps(origin | {"awsRegion": region_of(of.table.arn)})[1:-1]
    view_type, arn = orjson.dumps(shard.view_type), orjson.dumps(of.arn)
    end = b'"StreamViewType":%b},"eventSourceARN":%b}' % (view_type, arn)

    def splice(change: Change, event_id: str) -> Record | None:
        stamp, name = change.stamp, _USUAL_EVENTS.get(change.flags)
        new, old = change.after if shows_new else b"", change.before if shows_old else b""
        if name is None or b'"NS"' in new or b'"NS"' in old:
            return None
        new_item = orjson.loads(new) if new and not is_lean else {}
        old_item = orjson.loads(old) if old else {}
        if item := new_item or old_item:  # Decoding the stored key takes longer.
            key = {each: item[each] for each in key_names}
        else:
            key = key_of(change.item_key)
        event_id = event_id or xxh3_128_hexdigest(b"%b%d" % (named, stamp))
        number, seconds = stream.sequence_number(stamp), milliseconds_of(stamp) // 1000
        parts = (
            b'{"eventID":"%b","eventName":"%b",' % (event_id.encode(), name),
            middle,
            b',"dynamodb":{"ApproximateCreationDateTime":%d,"Keys":' % seconds,
            orjson.dumps(key),
            new and b',"NewImage":',
            new,
            old and b',"OldImage":',
            old,
            b',"SequenceNumber":"%b",' % number.encode(),
            b"" if is_lean else b'"SizeBytes":%d,' % _size_of(key, new_item, old_item),
            end,
        )
        return Record(stamp, shard_id, number, event_id, b"".join(parts))

    return splice


def _size_of(key: Item, new: Item, old: Item) -> int:
    """Return the size of all three, using up `old`.

    A change leaves most attributes as they were, and comparing one is faster than measuring it. So
    the old image counts as the new one, corrected for the attributes that differ.
    """
    if not (new and old):
        return item_size(key) + item_size(new or old)
    size = item_size(key) + 2 * item_size(new)
    for name, value in new.items():
        if (was := old.pop(name, None)) is None:
            size -= utf8_length(name) + value_size(value)
        elif was != value:
            size += value_size(was) - value_size(value)
    return size + item_size(old) if old else size


class KinesisRecords:
    """Makes the records for Kinesis: one for every change, with both images."""

    def __init__(self, table: Table, partition_id: int, settings: Settings) -> None:
        self._stream = Stream(table, "", BOTH_IMAGES, "", ())
        self._shard = Shard(str(partition_id), "", BOTH_IMAGES, None, 0)
        self._has_microseconds = settings.has_microseconds

    def is_shown(self, change: Change) -> bool:
        return not _SILENT & int(change.flags)

    def of_change(self, change: Change) -> Record:
        shown = stream.record(self._stream, self._shard, change)
        inner, milliseconds = shown["dynamodb"], milliseconds_of(change.stamp)
        number, _ = inner.pop("SequenceNumber"), inner.pop("StreamViewType")
        inner["ApproximateCreationDateTime"] = milliseconds
        if self._has_microseconds:  # A timestamp's counter keeps the order within a millisecond.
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

    def of_item(self, key: bytes, stored: bytes, at: int | None = None) -> None:
        """Return None, because Kinesis gets only changes and no existing items."""


def as_uuid(digits: str) -> str:
    return "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))


def _encoded_twice(value: Json) -> Json:
    """Encode binary values in base64 once more, as DynamoDB does for Kinesis."""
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
