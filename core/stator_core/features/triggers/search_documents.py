"""Makes an item's document for a search index, and its id.

People's indexes hold these ids: DO NOT CHANGE THEM, or deletes would miss their documents.
"""

from __future__ import annotations

import re
from hashlib import sha256
from typing import Any, Final

import orjson

from stator_core.features.triggers.records import Record
from stator_core.json_types import Json
from stator_core.model.values import number, number_set_order
from stator_core.model.values.item import AttributeValue, Item

ID_BYTES_MAX: Final = 512  # the index's limit
_START_BYTES: Final = ID_BYTES_MAX - 64
# The index's own fields, which no document may have. MongoDB's items have _id, AppSync's _version.
_LIKE_OWN_FIELD: Final = re.compile(
    "_+(?:id|index|type|source|routing|version|seq_no|primary_term|field_names|ignored|doc_count"
    "|nested_path|data_stream_timestamp|feature|size|tier|tsid)"
)


def id_of(keys: Item) -> str:
    """Return a document's id. `keys` has the partition key first. No two keys share an id.

    Before a sort key, a backslash escapes each `|` and backslash of the partition key. An id of 512
    bytes or more ends in its SHA-256 and has exactly 512, so it differs from all shorter ones.
    """
    texts: list[str] = [text for value in keys.values() for text in value.values()]
    name, *sort_key = texts
    if sort_key:
        name = name.replace("\\", "\\\\").replace("|", "\\|") + "|" + sort_key[0]
    if len(encoded := name.encode()) < ID_BYTES_MAX:
        return name
    start = encoded[:_START_BYTES].decode(errors="ignore").encode().ljust(_START_BYTES, b"~")
    return start.decode() + sha256(encoded).hexdigest()


def document_of(item: Item) -> Json:
    """Return an item's document, for orjson.

    A name like one of the index's own fields gets one more underscore.
    """
    return {
        "_" + name if name[:1] == "_" and _LIKE_OWN_FIELD.fullmatch(name) else name: _plain(value)
        for name, value in item.items()
    }


def is_current(record: Record, item: Item | None) -> bool:
    """Return whether a record shows its item as that is now. `item` is None if it is absent."""
    if item is not None:
        number_set_order.reorder(item)  # as a record has them
    return bool(orjson.loads(record.json)["dynamodb"].get("NewImage") == item)


def _plain(value: AttributeValue) -> Any:
    """Convert a value to plain JSON. Numbers keep all digits, sets are arrays, binaries base64."""
    if "S" in value:  # the usual type
        return value["S"]
    ((kind, content),) = value.items()
    match kind:
        case "N":
            return orjson.Fragment(content)
        case "M":
            return {name: _plain(each) for name, each in content.items()}
        case "L":
            return [*map(_plain, content)]
        case "NS":
            return [*map(orjson.Fragment, sorted(content, key=number.sort_key))]
        case "NULL":
            return None
    return content
