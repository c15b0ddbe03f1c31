"""Decides whether a write from another Region wins, and evaluates a winner.

A winner is written like a client's write, so indexes, streams, expiry and backups follow it. No
limit refuses it, and an index that it does not fit leaves it out. It passes a lock that is newer,
whose transaction then replaces it.
"""

from __future__ import annotations

from typing import NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.partition import (
    Evaluation,
    View,
    WriteRequest,
    evaluate_plain_put,
    evaluate_write,
    version_change,
)
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.global_tables.batches import DELETION, Head, Write
from stator_core.model.feeds import expiry
from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Version
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.keys import keys, rules
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.time_to_live import attribute_at, history_of
from stator_core.model.replicas.versions import NEVER_WRITTEN, version_of
from stator_core.model.tables.replication import Replication, region_number
from stator_core.model.tables.table import Table
from stator_core.model.values.item import validate_item
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.put_item import PutItem


class Beaten(NamedTuple):
    """The version that a winning write replaces.

    `is_lost` says that it had another value, which the winner's writer is not known to have seen.
    """

    version: Version
    is_lost: bool


def beaten_by(
    write: Write, key: bytes, stored: bytes | None, view: View, replication: Replication
) -> Beaten | None:
    """Return the version that a write beats under a stored key, or None if the write does not win.

    Raises Damaged.
    """
    digest = DELETION if stored is None else xxh3_64_intdigest(item_format.payload_of(key, stored))
    here = version_of(key, stored, view.record)
    if (write.version, write.digest) <= (here, digest):
        return None
    is_news = write.digest != DELETION or here != NEVER_WRITTEN
    if not is_news and (write.expired_at or write.version[0]) < replication.forgets_before:
        return None
    return Beaten(here, write.replaced < here and digest != write.digest)


def evaluate_winner(
    table: Table, write: Write, key: bytes, stored: bytes | None, view: View, stamp: int
) -> Evaluation:
    """Evaluate a winning write. Raises ValidationException if it is no item of this table."""
    request, view.arrived = _request_of(table, write, key), write.version
    view.expired_at = write.expired_at
    if table.has_only_feed and type(request) is PutItem:
        payload = orjson.dumps(request.item)
        return evaluate_plain_put(table, key, stored, payload, request.item_size, view, stamp)
    return evaluate_write(table, request, view, stamp)


def is_outdated_expiry(table: Table, head: Head, write: Write, key: bytes, stored: bytes) -> bool:
    """Return whether another Region expired this item by a setting that was not in force.

    A Region that is cut off, or has just started, sweeps by the setting that it knew last.
    """
    if not write.expired_at or table.is_being_filled or not (agreement := Agreement.of(table)):
        return False
    expired, history = milliseconds_of(write.expired_at), history_of(agreement, head.ttl_history)
    latest = history[-1][1] if history else ""
    if item_format.version_of(stored)[0] + 1 != write.version[0]:
        return False  # The item that expired had already replaced this one.
    item = orjson.loads(item_format.payload_of(key, stored))
    # An item that is due by the latest setting would only expire again.
    attributes = filter(None, (attribute_at(history, expired), latest))
    seconds = (expiry.second_of(item, each) for each in attributes)
    return not any(expiry.is_due(each, expired / 1000) for each in seconds)


def overruling_writes(
    table: Table, write: Write, key: bytes, stored: bytes, view: View, stamp: int
) -> list[StoredWrite]:
    """Return the writes that keep an item against an outdated expiry, and send it to all Regions.

    Its new version only just beats the expiry, so whatever a client has written since still wins.
    """
    assert table.replication is not None
    version = write.version[0], region_number(table.replication.region)
    view.arrived = None
    return version_change(table, key, stored, view, stamp, (version, write.version))


def _request_of(table: Table, write: Write, key: bytes) -> WriteRequest:
    request: WriteRequest
    try:
        if write.item:
            item = orjson.loads(write.item)
            request = PutItem(table.name, item, validate_item(item))
            rules.check_item_key(table, item, for_indexes=False)
        else:
            request = DeleteItem(table.name, keys.stored_key_attributes(table, None, key))
        if keys.item_key(table, request.key_item()) == key:
            return request
    except ValueError, LookupError, DynamoDBError:
        pass
    raise ValidationException(f"A replicated write is no item with the keys of {table.name}")
