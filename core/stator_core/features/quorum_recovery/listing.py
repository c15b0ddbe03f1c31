"""How a recovery's result names items."""

from __future__ import annotations

from contextlib import suppress

import orjson

from stator_core.features.quorum_recovery.transactions import Touched
from stator_core.json_types import Json
from stator_core.model.formats.item_format import shown_key
from stator_core.model.formats.transaction_format import ANCHOR_BYTES
from stator_core.model.keys.keys import stored_key_attributes
from stator_core.model.tables.table import Table


def doubtful(table: Table, touched: Touched) -> Json:
    key = _attributes(table, touched.key)
    return {"TableName": table.name, "Key": key, "Transaction": touched.attempt_id.hex()}


def damaged(table: Table, start: bytes, end: bytes, *, is_older: bool) -> Json:
    """Describe an item, or a range of them. `is_older`: another replica has stood in for it."""
    is_one = end == start + b"\0"
    return {
        "TableName": table.name,
        "Key": _attributes(table, start) if is_one else "",
        "LoggedAs": shown_key(start) if is_one else f"{shown_key(start)} to {shown_key(end)}",
        "Outcome": "OLDER" if is_older else "MISSING",
    }


def _attributes(table: Table, item_key: bytes) -> str:
    """Only the default key encrypts a job's record, so a table with its own has no key listed."""
    if not table.key_name and len(item_key) > ANCHOR_BYTES:
        with suppress(ValueError, IndexError):  # The damage may be in the key.
            return orjson.dumps(stored_key_attributes(table, None, item_key)).decode()
    return ""
