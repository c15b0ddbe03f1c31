"""The names for parsed JSON objects. They are one type, and only say what a value is for."""

from __future__ import annotations

from typing import Any

type Json = dict[str, Any]
type Body = Json  # of a whole request or answer
type Members = Json  # of one of its structures, or of a stored record
