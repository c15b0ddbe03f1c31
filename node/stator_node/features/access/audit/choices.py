"""The values that the audit's flags take. All that a process without an audit imports of it."""

from __future__ import annotations

from typing import Final

STANDARD_OUTPUT: Final = "-"
TABLE: Final = "table:"
KINDS: Final = ("reads", "writes", "refusals")
VALUES: Final = ("none", "keys", "all")
