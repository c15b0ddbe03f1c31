"""What is audited, and where to. All that a process without an audit imports of this room."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

STANDARD_OUTPUT: Final = "-"
TABLE: Final = "table:"
KINDS: Final = ("reads", "writes", "refusals")
VALUES: Final = ("none", "keys", "all")


@dataclass(frozen=True, slots=True)
class AuditSettings:
    sink: str  # a file's path, `-`, or `table:NAME`
    kinds: frozenset[str] = frozenset()  # of acts on data
    tables: frozenset[str] = frozenset()  # none: all
    values: str = "none"
