"""Keys, and the writes that a page of a stream comes to. Items are in the JSON of the wire."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

import orjson

from stator_core.model.feeds.expiry import is_due, second_of
from stator_core.model.values.item import Item
from stator_core.model.values.number import canonical

Record = dict[str, Any]
# An attribute's name, type and text for each part. Equal keys are equal, however they were spelled.
Key = tuple[tuple[str, str, str], ...]
Changes = dict[Key, Item | None]  # None deletes


def key_of(item: Item, names: Sequence[str]) -> Key:
    return tuple(
        (name, kind, canonical(text) if kind == "N" else text)
        for name in names
        for kind, text in item[name].items()
    )


def attributes_of(key: Key) -> Item:
    return {name: {kind: text} for name, kind, text in key}


def shown(key: Key) -> str:
    """Return a key as JSON, in the form that `--key` of the AWS CLI takes."""
    return orjson.dumps(attributes_of(key)).decode()


def last_changes(records: Iterable[Record], names: Sequence[str]) -> tuple[Changes, list[Key]]:
    """Return each key's last change, and the keys that must be read at the source.

    Only the last change counts, because a batch may name a key only once. A key must be read if its
    record has no new image, as in a stream of KEYS_ONLY or OLD_IMAGE.
    """
    last = {key_of(each["dynamodb"]["Keys"], names): each for each in records}
    changes: Changes = {}
    unknown = []
    for key, record in last.items():
        if record["eventName"] == "REMOVE":
            changes[key] = None
        elif image := record["dynamodb"].get("NewImage"):
            changes[key] = image
        else:
            unknown.append(key)
    return changes, unknown


def has_expired(item: Item | None, expiry: str | None, now: float) -> bool:
    """Return whether an item is due by `expiry`, the attribute of time to live.

    A time such as 0 is too long ago to count.
    """
    return expiry is not None and is_due(second_of(item, expiry), now)


def is_by_client(record: Record, expiry: str | None, now: float) -> bool:
    """Return whether a client made this change, and not time to live.

    Time to live goes on deleting when all writers have stopped. Only the Region that deleted an
    item marks its record, so in a replica the old image must tell.
    """
    old = record["dynamodb"].get("OldImage")
    if record["eventName"] == "REMOVE" and has_expired(old, expiry, now):
        return False
    identity = record.get("userIdentity") or {}
    return identity.get("Type", identity.get("type")) != "Service"


def write_request(key: Key, item: Item | None) -> dict[str, Any]:
    if item is None:
        return {"DeleteRequest": {"Key": attributes_of(key)}}
    return {"PutRequest": {"Item": item}}
