"""The names for parsed JSON objects. They are one type, and only say what a value is for."""

from __future__ import annotations

from typing import Any, TypeAlias

Json: TypeAlias = dict[str, Any]
Body: TypeAlias = Json  # of a whole request or answer
Members: TypeAlias = Json  # of one of its structures, or of a stored record
