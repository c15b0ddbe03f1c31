"""Decides whether a write from another Region wins, and evaluates a winner.

A winner is written like a client's write, so indexes, streams, expiry and backups follow it. No
limit refuses it, and an index that it does not fit leaves it out. It passes a lock that is newer,
whose transaction then replaces it.
"""

from __future__ import annotations

from typing import NamedTuple

import orjson
from xxhash import xxh3_64_intdigest

from stator_core.engine.partitions.partition import (
    Evaluation,
    View,
    WriteRequest,
    evaluate_plain_put,
    evaluate_write,
)
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.global_tables.batches import DELETION, Write
from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Version
from stator_core.model.keys import keys, rules
from stator_core.model.replicas.versions import NEVER_WRITTEN, version_of
from stator_core.model.tables.replication import Replication
from stator_core.model.tables.table import Table
from stator_core.model.values.item import validate_item
from stator_core.requests.items.delete_item import DeleteItem
from stator_core.requests.items.put_item import PutItem


class Beaten(NamedTuple):
    """`is_lost`: it had another value, and the winner's writer is not known to have seen it."""

    version: Version
    is_lost: bool


def beaten_by(
    write: Write, key: bytes, stored: bytes | None, view: View, replication: Replication
) -> Beaten | None:
    """What is here under a stored key, if the write wins over it. Raises Damaged."""
    digest = DELETION if stored is None else xxh3_64_intdigest(item_format.payload_of(key, stored))
    here = version_of(key, stored, view.record)
    if (write.version, write.digest) <= (here, digest):
        return None
    is_forgotten = write.digest == DELETION and write.version[0] < replication.forgets_before
    if is_forgotten and here == NEVER_WRITTEN:
        return None
    return Beaten(here, write.replaced < here and digest != write.digest)


def evaluate_winner(
    table: Table, write: Write, key: bytes, stored: bytes | None, view: View, stamp: int
) -> Evaluation:
    """Raises ValidationException where it is no item of this table."""
    request, view.arrived = _request_of(table, write, key), write.version
    if table.has_only_feed and type(request) is PutItem:
        payload = orjson.dumps(request.item)
        return evaluate_plain_put(table, key, stored, payload, request.item_size, view, stamp)
    return evaluate_write(table, request, view, stamp)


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
    except (ValueError, LookupError, DynamoDBError):
        pass
    raise ValidationException(f"A replicated write is no item with the keys of {table.name}")
