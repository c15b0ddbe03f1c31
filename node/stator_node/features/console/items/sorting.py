"""The order of a page's rows by one attribute.

The browser sorts by these ranks and not by what the cells show: their texts are cut, and its
numbers are doubles. So sorting reads nothing again.
"""

from __future__ import annotations

import base64
from collections.abc import Sequence
from typing import Any, Final

from stator_core.model.values import number
from stator_core.model.values.item import AttributeValue, Item
from stator_node.item_files.values import TYPES

ABSENT: Final = -1
_TYPE_PLACES: Final = {kind: at for at, kind in enumerate(TYPES)}


def ranks_of(items: Sequence[Item], name: str) -> list[int]:
    """Return each item's rank by this attribute, or ABSENT. Equal values have the same rank."""
    keys = [_sort_key(item[name]) if name in item else None for item in items]
    ranks = {key: at for at, key in enumerate(sorted(set(filter(None, keys))))}
    return [ranks[key] if key else ABSENT for key in keys]


def _sort_key(value: AttributeValue) -> tuple[int, Any]:
    """Return a value's sort key. Values of one type stay together.

    Strings, numbers and binaries are ordered as DynamoDB's sort keys are.

    DynamoDB has no order for the rest: false comes before true, and a short list, map or set
    before a long one.
    """
    ((kind, content),) = value.items()
    place = _TYPE_PLACES[kind]
    match kind:
        case "N":
            return place, number.sort_key(content)
        case "B":
            return place, base64.b64decode(content)
        case "S" | "BOOL" | "NULL":  # Code points order as their bytes in UTF-8 do.
            return place, content
    return place, len(content)
