"""Audit settings: the only module of this package that is imported when the audit is off."""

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
