"""Evaluates a request against a partition's stored bytes: what to write, and what to answer.

In: a request that has been parsed and checked against its table, and a `View` of the partition.
Out: an `Evaluation`, with the exact bytes to write and the exact answer. Only the leader evaluates
(`commit/item_executor.py`), and it answers once the write is durable. Followers just store the
bytes.

Invariants: evaluating changes nothing, and may be repeated. An item and what is written with it
form one Evaluation, so they are stored together or not at all.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from itertools import repeat
from typing import Any, Final
from zlib import adler32

import orjson

from stator_core import capacity
from stator_core.errors import ItemCollectionSizeLimitExceededException, ValidationException
from stator_core.limits import ITEM_COLLECTION_BYTES_MAX
from stator_core.model.feeds import expiry
from stator_core.model.feeds.indexes import IndexChange, index_changes, size_in_units
from stator_core.model.feeds.stream import NEW_IMAGES, OLD_IMAGES
from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.change_format import ChangeFlag, Version
from stator_core.model.formats.entry_format import StoredFamily, StoredWrite
from stator_core.model.formats.transaction_format import TOMBSTONE
from stator_core.model.keys import keys
from stator_core.model.replicas.versions import following, tombstone_writes, version_of
from stator_core.model.tables.replication import region_number
from stator_core.model.tables.storage_quota import quota_message
from stator_core.model.tables.table import Table
from stator_core.model.values.item import Item
from stator_core.model.values.partial_item import PARTIAL_FROM_BYTES, parse_for
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.evaluated import Evaluated
from stator_core.requests.items.get_item import GetItem
from stator_core.requests.items.put_item import PutItem
from stator_core.requests.items.update_item import UpdateItem

WriteRequest = PutItem | UpdateItem | DeleteItem
IndexWork = tuple[list[IndexChange], list[StoredWrite]]  # and the entries stored with the item
GIGABYTE: Final = 1024**3
PROJECTED_IMAGES_FROM_BYTES: Final = 4_096  # Projecting a smaller item costs more than storing it.

NOTHING: Final = b"{}"
# These are plain numbers, because `|` of an enumeration's members is slow.
_EXISTED: Final = ChangeFlag.EXISTED.value
_EXISTS: Final = ChangeFlag.EXISTS.value
_BY_SERVICE: Final = ChangeFlag.BY_SERVICE.value
_ARRIVED: Final = ChangeFlag.ARRIVED.value
_SILENT: Final = ChangeFlag.SILENT.value


@dataclass(slots=True)
class View:
    """The partition as its leader sees it: the applied state, overlaid by the writes in flight.

    - `item` reads a stored item, `index` a key of the family `indexes`, and `record` a tombstone.
    - `partition_id` names the feed for changes. In one process the table's identifier does.
    - `feeds_indexes`: global indexes follow the feed, and are not written with the item.
    - `commit_time` is a transaction's.
    - `is_promised`: a transaction or another Region has committed the write, so no limit refuses
      it.
    - `arrived` is the version of a write from another Region, and `expired_at` the timestamp at
      which time to live made it there.
    - `index_work`, if set, keeps each item's index entries for a second evaluation of the same
      write. Its owner must remove those of an item or a table that has changed since.
    """

    item: Callable[[bytes], bytes | None]
    index: Callable[[bytes], bytes | None]
    partition_id: int | None = None
    feeds_indexes: bool = False
    commit_time: int = 0
    is_promised: bool = False
    record: Callable[[bytes], bytes | None] = lambda _: None
    arrived: Version | None = None
    expired_at: int = 0
    index_work: dict[bytes, IndexWork] | None = None


@dataclass(slots=True)
class Evaluation:
    """What one write stores, and the JSON `answer` to send once that is durable.

    The item under `key` becomes `value`, or is deleted if that is None, unless it is `unchanged`.
    `beside` are its index entries, change record and expiry. The write is charged by
    `index_changes` and by `size`, the larger of the new item and the old one, if that was read.
    """

    key: bytes
    value: bytes | None
    beside: list[StoredWrite]
    answer: bytes
    unchanged: bool
    size: int
    index_changes: Sequence[IndexChange]

    def __init__(
        self,
        key: bytes,
        value: bytes | None,
        beside: list[StoredWrite],
        answer: bytes,
        unchanged: bool = False,
        size: int = 0,
        index_changes: Sequence[IndexChange] = (),
    ) -> None:
        self.key = key
        self.value = value
        self.beside = beside
        self.answer = answer
        self.unchanged = unchanged
        self.size = size
        self.index_changes = index_changes


def point_reads(
    table: Table, request: WriteRequest | None, key: bytes, *, needs_item: bool
) -> list[tuple[StoredFamily, bytes]]:
    """Return the keys that evaluating a write may read, so that they can be loaded beforehand.

    A `request` of None is a plain put. `needs_item` says that the caller reads the old item itself.
    """
    if request is not None:
        needs_item |= request.needs_previous or request.return_consumed_capacity != "NONE"
    if table.is_plain and not needs_item:
        return []
    reads: list[tuple[StoredFamily, bytes]] = [("items", key)]
    if table.replication is not None:
        reads.append(("transactions", TOMBSTONE + key))
    if table.local_indexes and request is not None:
        reads.append(("indexes", keys.collection_counter_key(table, request.key_item())))
    return reads


def point_reads_at(table: Table, key: bytes) -> list[tuple[StoredFamily, bytes]]:
    """Return `point_reads` for a write that reads its old item, given only the stored key."""
    request = None
    if table.local_indexes:
        with contextlib.suppress(ValueError, LookupError):  # The write itself refuses such a key.
            request = DeleteItem(table.name, keys.stored_key_attributes(table, None, key))
    return point_reads(table, request, key, needs_item=True)


def evaluate_write(
    table: Table, request: WriteRequest, view: View, timestamp: int, *, by_service: bool = False
) -> Evaluation:
    """Evaluate a write. Raises DynamoDBError, as for a false condition or an impossible update.

    `timestamp` is the hybrid clock's, and is stored with the item. The old item is read only if the
    condition, the answer, the capacity, an index or the feed needs it, so a plain PutItem reads
    nothing. `by_service` marks a change that no client made, such as an expiry.
    """
    key = keys.item_key(table, request.key_item())
    if table.has_only_feed and type(request) is PutItem and request.is_plain and not by_service:
        payload, size = orjson.dumps(request.item), request.item_size
        return evaluate_plain_put(table, key, view.item(key), payload, size, view, timestamp)
    report = request.return_consumed_capacity != "NONE"
    needs_item = request.needs_previous or report or table.indexes or table.expires_by is not None
    is_blind = table.is_plain and not needs_item
    before: Item | None = None
    before_size = 0
    before_payload = after_payload = b""
    stored = None if is_blind else view.item(key)
    if stored is not None:
        before_payload, before_size = item_format.payload_and_size(key, stored)
        if needs_item:
            before = parse_item(table, request, before_payload)
    evaluated = request.evaluate(table, before, before_size)
    after, versions, stamp, region = evaluated.item, None, timestamp, 0
    if table.replication is not None:
        replaced = version_of(key, stored, view.record)
        stamp, region = view.arrived or _version(table, view, replaced, timestamp, by_service)
        versions = (stamp, region), replaced
    if after is None:
        value, unchanged = None, not (is_blind or stored or versions)
    else:
        after_payload, unchanged = orjson.dumps(after), False
        if table.vector_indexes:
            evaluated.size = size_in_units(table, after)
        if table.is_over_quota and not view.is_promised:
            _check_quota(table, before, after, evaluated.size - before_size)
        value = item_format.encode(key, after_payload, evaluated.size, stamp, region)
    size = before_size if before_size > evaluated.size else evaluated.size
    if table.is_plain and not report and evaluated.attributes is None:
        return Evaluation(key, value, [], NOTHING, unchanged, size)
    changes: list[IndexChange] = []
    beside: list[StoredWrite] = []
    if table.indexes:
        changes, beside = _index_work(table, view, key, (before, after), timestamp)
    images = before_payload, after_payload
    is_recorded = _is_recorded(table, view, images, changes)
    if is_recorded or versions:
        flags = (_BY_SERVICE if by_service else 0) | (0 if is_recorded else _SILENT)
        if size >= PROJECTED_IMAGES_FROM_BYTES and _feeds_only_indexes(table):
            # Silent, because a trigger that is just being created may begin before this change.
            flags |= _SILENT
            images = _projected_images(table, before, after, changes, images)
        sizes = before_size, evaluated.size
        beside.append(_change_write(table, view, key, timestamp, images, flags, versions, sizes))
    if versions:
        expired_at = timestamp if by_service else view.expired_at
        beside += tombstone_writes(
            key, *versions, existed=bool(stored), exists=bool(value), expired_at=expired_at
        )
    if table.expires_by is not None:
        seconds = map(expiry.second_of, (before, after), repeat(table.expires_by))
        beside += expiry.changes(_partition_of(table, view), key, *seconds)
    answer = _answer(request, evaluated, before_size, changes)
    if table.local_indexes:
        sizes = before_size, evaluated.size
        metrics = _grow_collection(table, request, view, changes, sizes, beside)
        if metrics is not None:
            answer["ItemCollectionMetrics"] = metrics
    return Evaluation(key, value, beside, orjson.dumps(answer), unchanged, size, changes)


def _check_quota(table: Table, before: Item | None, after: Item, growth: int) -> None:
    """Refuse a write that adds bytes to a table over its quota. `growth` is the item's own.

    SDKs do not retry a ValidationException.
    """
    for change in index_changes(table, before, after):
        growth += change.entry_size - change.old_entry_size
    if growth > 0:
        raise ValidationException(quota_message(table.name))


def parse_item(table: Table, request: WriteRequest, payload: bytes) -> Item:
    """Parse a valid item. Of a large one, only what evaluating the write examines is parsed."""
    if (
        len(payload) < PARTIAL_FROM_BYTES
        or request.return_values_on_condition_check_failure != "NONE"
        or any(each.projection.type == "ALL" or each.vector for each in table.indexes)
        # An update measures the whole item again if that may have a vector.
        or (isinstance(request, UpdateItem) and b':{"L":[{"N"' in payload)
    ):
        item: Item = orjson.loads(payload)
        return item
    names = {*table.names_in_indexes, table.expires_by or ""}
    if request.condition is not None:
        names |= request.condition.top_level_names
    if isinstance(request, UpdateItem) and request.update is not None:
        names |= request.update.top_level_names
    return parse_for(payload, names)


def _index_work(
    table: Table, view: View, key: bytes, items: tuple[Item | None, Item | None], timestamp: int
) -> IndexWork:
    if view.index_work is not None and key in view.index_work:
        changes, writes = view.index_work[key]
        return changes, [*writes]
    changes = index_changes(table, *items)
    at_once = [each for each in changes if not (view.feeds_indexes and each.index.is_global)]
    writes = index_writes(at_once, timestamp)
    if view.index_work is not None:
        view.index_work[key] = changes, [*writes]
    return changes, writes


def _answer(
    request: WriteRequest, evaluated: Evaluated, before_size: int, changes: list[IndexChange]
) -> dict[str, Any]:
    answer: dict[str, Any] = {}
    if evaluated.attributes is not None:
        answer["Attributes"] = evaluated.attributes
    if request.return_consumed_capacity != "NONE":
        answer["ConsumedCapacity"] = capacity.consumed(
            request.sent_name or request.table_name,
            request.return_consumed_capacity,
            capacity.write_units(before_size, evaluated.size),
            *capacity.index_units(changes),
            capacity.vector_write_bytes(changes),
        )
    return answer


def evaluate_plain_put(
    table: Table,
    key: bytes,
    stored: bytes | None,
    payload: bytes,
    size: int,
    view: View,
    timestamp: int,
) -> Evaluation:
    """Evaluate a plain put from the item's JSON and size, in a table that `has_only_feed`.

    This is the fast path of `evaluate_write`. `stored` is the old item. Raises Damaged.
    """
    versions, stamp, region = None, timestamp, 0
    before, before_size = (b"", 0) if stored is None else item_format.payload_and_size(key, stored)
    if table.replication is not None:
        replaced = version_of(key, stored, view.record)
        stamp, region = view.arrived or _version(table, view, replaced, timestamp, False)
        versions = (stamp, region), replaced
    images, beside = (before, payload), []
    is_recorded = _is_recorded(table, view, images, ())
    if is_recorded or versions:
        flags = 0 if is_recorded else _SILENT
        sizes = before_size, size
        beside.append(_change_write(table, view, key, timestamp, images, flags, versions, sizes))
    if versions and stored is None:
        beside += tombstone_writes(key, *versions, existed=False, exists=True)
    value = item_format.encode(key, payload, size, stamp, region)
    return Evaluation(key, value, beside, NOTHING, False, max(size, before_size))


def version_change(
    table: Table,
    key: bytes,
    stored: bytes,
    view: View,
    stamp: int,
    versions: tuple[Version, Version],
) -> list[StoredWrite]:
    """Return the writes that give an item the first of `versions`, which no stream shows."""
    payload, size = item_format.payload_and_size(key, stored)
    record = _change_write(table, view, key, stamp, (payload, payload), _SILENT, versions)
    return [("items", key, item_format.encode(key, payload, size, *versions[0])), record]


def _version(table: Table, view: View, replaced: Version, stamp: int, by_service: bool) -> Version:
    """Return the version of a write that originates in this Region.

    A strong table refuses such a write, unless it `is_promised`. A transaction's lock keeps a table
    from becoming strong, so it must be able to end.
    """
    assert table.replication is not None
    if table.strong is not None and not view.is_promised:
        raise ValidationException("A strongly consistent table takes no write of this kind")
    own = region_number(table.replication.region)
    return following(replaced, view.commit_time or stamp, own, by_service=by_service)


def _is_recorded(
    table: Table, view: View, images: tuple[bytes, bytes], changes: Sequence[IndexChange]
) -> bool:
    """Return whether the item has changed, and a stream or another consumer needs to know."""
    old, new = images
    if old == new:
        return False
    if table.stream_view is None and not (view.feeds_indexes and table.global_indexes):
        return table.records_all
    if _feeds_only_indexes(table):
        return any(each.index.is_global for each in changes)
    # The same attributes in another order are no change, though the archive may record them.
    # Reordering keeps the sum of the bytes, the lower half of Adler-32, so most changes need no
    # parsing.
    if len(old) != len(new) or (adler32(old) ^ adler32(new)) & 0xFFFF:
        return True
    return bool(orjson.loads(old) != orjson.loads(new))


def _feeds_only_indexes(table: Table) -> bool:
    return table.stream_view is None and not table.records_all and table.replication is None


def _projected_images(
    table: Table,
    before: Item | None,
    after: Item | None,
    changes: Sequence[IndexChange],
    whole: tuple[bytes, bytes],
) -> tuple[bytes, bytes]:
    """Return the smallest images from which the global indexes get the same entries.

    An index that projects ALL needs the whole new item. Of the old one it needs only the keys, and
    to see that it differs.
    """
    names = (*table.key_names, *sorted(table.names_in_indexes))
    old, new = [
        {name: item[name] for name in names if name in item} for item in (before or {}, after or {})
    ]
    old_image = orjson.dumps(old) if old else b""
    if any(it.entry and it.index.is_global and it.index.projection.type == "ALL" for it in changes):
        return whole if new == after else (old_image, whole[1])
    return old_image, orjson.dumps(new) if new else b""


def _change_write(
    table: Table,
    view: View,
    key: bytes,
    stamp: int,
    images: tuple[bytes, bytes],
    flags: int,
    versions: tuple[Version, Version] | None,
    sizes: tuple[int, int] | None = None,
) -> StoredWrite:
    """Return the feed's record of a change. `images` are the old and new JSON, empty if absent."""
    before, after = images
    flags |= (_EXISTED if before else 0) | (_EXISTS if after else 0)
    if view.arrived:
        flags |= _ARRIVED
    # Drop the images that the stream does not show, unless global indexes or restores need both.
    if not table.records_all and not (view.feeds_indexes and table.global_indexes):
        if table.stream_view not in OLD_IMAGES:
            before = b""
        if table.stream_view not in NEW_IMAGES and versions is None:
            after = b""
    # Only a stream's images need sizes. That of an item with a vector counts its units instead.
    if table.stream_view in (None, "KEYS_ONLY") or table.vector_indexes:
        sizes = None
    record_key = change_format.change_key(_partition_of(table, view), stamp)
    record = change_format.encode(
        record_key, flags, key, before, after, view.commit_time, versions, sizes
    )
    return "changes", record_key, record


def _partition_of(table: Table, view: View) -> int:
    """Return the id under which a write's change record and expiry entry are stored."""
    return table.identifier if view.partition_id is None else view.partition_id


def answer_get(request: GetItem, key: bytes, stored: bytes | None) -> bytes:
    """Return GetItem's answer from the stored item, which is None if there is no item."""
    size = 0
    if stored is None:
        body = b""
    else:
        if request.projection is None and request.return_consumed_capacity == "NONE":
            return b'{"Item":' + item_format.payload_of(key, stored) + b"}"
        found = item_format.read(key, stored)
        size = found.size
        payload = found.payload
        if request.projection is not None:
            payload = request.projection.project_json(payload)
        body = b'"Item":' + payload
    if request.return_consumed_capacity == "NONE":
        return b"{" + body + b"}"
    consumed = capacity.consumed(
        request.sent_name or request.table_name,
        request.return_consumed_capacity,
        capacity.read_units(size, request.consistent_read),
    )
    assert consumed is not None
    return (
        b"{"
        + body
        + (b"," if body else b"")
        + b'"ConsumedCapacity":'
        + orjson.dumps(consumed)
        + b"}"
    )


def index_writes(changes: list[IndexChange], timestamp: int) -> list[StoredWrite]:
    """Return the writes for index changes. Global entries are items, local ones have a family."""
    writes: list[StoredWrite] = []
    for change in changes:
        family: StoredFamily = "items" if change.index.is_global else "indexes"
        if change.removed_key is not None and change.removed_key != change.put_key:
            writes.append((family, change.removed_key, None))
        if change.put_key is not None:
            assert change.entry is not None
            value = item_format.encode(
                change.put_key, orjson.dumps(change.entry), change.entry_size, timestamp
            )
            writes.append((family, change.put_key, value))
    return writes


def _grow_collection(
    table: Table,
    request: WriteRequest,
    view: View,
    changes: list[IndexChange],
    sizes: tuple[int, int],
    beside: list[StoredWrite],
) -> dict[str, Any] | None:
    """Update the item collection's size, refuse growth past 10 GB, and return its metrics.

    A collection is all items of one partition key with their local index entries; only tables with
    local indexes limit it (AWS: "Item collections in DynamoDB").
    """
    before_size, after_size = sizes
    growth = after_size - before_size
    for change in changes:
        if not change.index.is_global:
            growth += change.entry_size - change.old_entry_size
    key_item = request.key_item()
    counter_key = keys.collection_counter_key(table, key_item)
    stored = view.index(counter_key)
    # Only a wrongly stored size makes the sum negative, and that must not make an item undeletable.
    total = max(0, growth + (0 if stored is None else int.from_bytes(stored, "big")))
    if growth > 0 and total > ITEM_COLLECTION_BYTES_MAX and not view.is_promised:
        raise ItemCollectionSizeLimitExceededException("Collection size exceeded.")
    if growth != 0:
        beside.append(("indexes", counter_key, total.to_bytes(8, "big") if total else None))
    if request.return_item_collection_metrics != "SIZE":
        return None
    lower = float(total // GIGABYTE)
    return {
        "ItemCollectionKey": {table.hash_key.name: key_item[table.hash_key.name]},
        "SizeEstimateRangeGB": [lower, lower + 1.0],
    }
