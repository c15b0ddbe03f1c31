"""Stores the excluded nodes of a pool (`transport/excluded_nodes.py`).

excluded   in the family "meta", with a checksum: {"version": 1, "nodes": [ID, …]}
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import orjson

from stator_core.model.formats import log_format
from stator_node.interfaces import ItemStore, Operation

VERSION: Final = 1
EXCLUDED_KEY: Final = b"excluded"


def read(store: ItemStore) -> list[str]:
    """Raises log_format.LogDamaged."""
    if (stored := store.get_from("meta", EXCLUDED_KEY)) is None:
        return []
    return list(orjson.loads(log_format.without_checksum(EXCLUDED_KEY, stored))["nodes"])


def operation(node_ids: Iterable[str]) -> Operation:
    content = orjson.dumps({"version": VERSION, "nodes": sorted(node_ids)})
    return "meta", EXCLUDED_KEY, log_format.with_checksum(EXCLUDED_KEY, content)
