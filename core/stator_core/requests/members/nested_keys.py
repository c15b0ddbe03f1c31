"""Expressions that reach into a key attribute, which must be a scalar.

Called by every request with expressions once the table is known. The keys of all indexes count,
whichever is read. As DynamoDB answers: the table's keys first, never enveloped.
"""

from __future__ import annotations

from stator_core.errors import ValidationException
from stator_core.model.expressions.evaluate import Condition
from stator_core.model.expressions.paths import NESTED_KEY
from stator_core.model.expressions.projection import Projection
from stator_core.model.expressions.update import Update
from stator_core.model.tables.table import Table


def check_nested_keys(table: Table, *expressions: Condition | Projection | Update | None) -> None:
    """Refuse `.` and `[]` behind a key of the table or an index. Raises ValidationException."""
    for expression in expressions:
        if expression is not None and expression.nested_names:
            for kind, names in (("Key", table.key_names), ("IndexKey", table.index_key_names)):
                for name in names:
                    if name in expression.nested_names:
                        raise ValidationException(f"{NESTED_KEY}{kind}: {name}")
