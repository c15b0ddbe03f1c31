"""Converts a trigger, as the control store and the archive hold it."""

from __future__ import annotations

from stator_core.json_types import Json


def from_version_1(stored: Json) -> Json:
    """Version 1 names no version, and has four fields among the members of `shown`."""
    shown = dict(stored["shown"])
    return stored | {
        "version": 2,
        "qualifier": shown.pop("Qualifier", None),
        "tags": shown.pop("Tags", {}),
        "limit": shown.pop("MaximumConcurrency", None),
        "place": shown.pop("Place", ""),
        "shown": shown,
    }
