"""Reads the JSON answers of AWS's services, and of Stator, where Stator is the client."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import orjson


def object_of(body: bytes) -> dict[str, Any] | None:
    """Return the body's JSON object, or None. An empty body, as of TagResource, has no members."""
    try:
        parsed = orjson.loads(body or b"{}")
    except orjson.JSONDecodeError:
        return None
    return parsed if isinstance(parsed, dict) else None


def error_of(members: Mapping[str, Any]) -> tuple[str, str]:
    """Return an error's name without its prefix, and its message. Each is empty if it is absent."""
    name = str(members.get("__type") or "").rpartition("#")[2]
    return name, str(members.get("message") or members.get("Message") or "")
