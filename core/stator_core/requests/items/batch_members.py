"""What BatchGetItem and BatchWriteItem ask of RequestItems alike: table names as map keys.

Called by `batch_get_item.py` and `batch_write_item.py` among their member constraints.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from stator_core.requests.members.constraints import TABLE_ARN, TABLE_NAME, Violations

TABLE_NAMES: Final = (
    "Map keys must satisfy constraint: [Member must have length less than or equal to 255, "
    "Member must have length greater than or equal to 3, "
    "Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+]"
)


def check_table_names(
    violations: Violations, tables: dict[str, Any], echo: Callable[[dict[str, Any]], str]
) -> None:
    """Add one violation if any name is misspelt. `echo` prints the map as the operation does."""
    if not all(is_table_name(name) for name in tables):
        add_map_violation(violations, echo(tables), TABLE_NAMES)


def is_table_name(name: str) -> bool:
    """Return whether it is a plain table name or a table's ARN."""
    return TABLE_NAME.fullmatch(name) is not None or TABLE_ARN.fullmatch(name) is not None


def add_map_violation(violations: Violations, shown: str, rule: str) -> None:
    """Add a violation of the keys or the values of the map RequestItems."""
    violations.add_sentence(
        f"Value '{shown}' at 'requestItems' failed to satisfy constraint: {rule}"
    )
