"""Reads JSON as Node's seeding tools do: a Buffer is binary, and the last of equal names wins."""

from __future__ import annotations

import base64
import re
from collections.abc import Callable
from typing import Any, Final

from stator_core.limits import NESTING_LEVELS_MAX
from stator_node.item_files.json_text import Number, Repeating
from stator_node.item_files.values import Binary, quoted

_DEPTH_MAX: Final = 2 * NESTING_LEVELS_MAX + 2  # DynamoDB JSON has two levels for each of an item.
_BYTE: Final = re.compile(r"(1?[0-9]{1,2}|2[0-4][0-9]|25[0-5])(\.0+)?")


def as_in_node(value: Any, warn: Callable[[str], None], depth: int = 0) -> Any:
    """Return a copy of an item's JSON. What is nested too deeply is left to be refused later."""
    if depth > _DEPTH_MAX or not isinstance(value, dict | list):
        return value
    if isinstance(value, list):
        return [as_in_node(each, warn, depth + 1) for each in value]
    if isinstance(value, Repeating):
        warn(f"{quoted(value.name)} is there twice. The last value is used.")
    if depth and value.keys() == {"type", "data"} and value["type"] == "Buffer":
        if (content := _bytes(value["data"])) is not None:
            return Binary(base64.b64encode(content).decode())
        warn("A Buffer's data must be an array of numbers from 0 to 255. This one stays a map.")
    return {name: as_in_node(each, warn, depth + 1) for name, each in value.items()}


def _bytes(data: Any) -> bytes | None:
    if isinstance(data, list) and all(type(it) is Number and _BYTE.fullmatch(it) for it in data):
        return bytes(int(float(each)) for each in data)
    # serverless-dynamodb-local also takes a string, which stands for its UTF-8.
    return data.encode(errors="replace") if type(data) is str else None
