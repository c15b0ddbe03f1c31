"""Merges the ItemCollectionMetrics of a batch's single writes.

Called by `router.py` with the decoded answers of the writes of one table, in order.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any


def merge_metrics(parts: Iterable[dict[str, Any]]) -> list[dict[str, Any]]:
    """One ItemCollectionMetrics per item collection, the newest of each."""
    newest: dict[str, dict[str, Any]] = {}
    for part in parts:
        newest[repr(part["ItemCollectionKey"])] = part
    return list(newest.values())
