"""Which rows meet a search's condition, judged by the codes of their values (`rows.py`).

It must agree with `condition.matches`, which judges the entries of the results once more.
"""

from __future__ import annotations

from functools import reduce

import numpy as np
from numpy.typing import NDArray

from stator_core.features.vectors.condition import EXISTS, OPPOSITES, ORDERINGS, Condition, Joined
from stator_core.model.tables.table import VectorDefinition
from stator_node.features.vectors.rows import ABSENT, OF_OTHER_TYPE, SCHEMA, code_of


def meeting(
    condition: Condition, definition: VectorDefinition, facts: NDArray[np.uint64]
) -> NDArray[np.bool_]:
    """Return for each row of `facts` whether it meets a condition, which must not be empty."""
    if isinstance(condition, Joined):
        masks = (meeting(each, definition, facts) for each in condition.parts)
        joined = reduce(np.logical_and if condition.operator == "AND" else np.logical_or, masks)
        return ~joined if condition.operator == "NOT" else joined
    if condition.operator in OPPOSITES:
        opposite = condition._replace(operator=OPPOSITES[condition.operator])
        return ~meeting(opposite, definition, facts)
    number = [each.name for each in definition.schema].index(condition.name)
    column, defined_type = facts[:, SCHEMA + number], definition.schema[number].type
    codes = np.array([code_of(each, defined_type) for each in condition.values], np.uint64)
    mask: NDArray[np.bool_]
    if condition.operator == EXISTS:
        mask = column != ABSENT
    elif condition.operator in ORDERINGS:
        mask = column > OF_OTHER_TYPE
        for compare, code in zip(ORDERINGS[condition.operator], codes, strict=True):
            mask &= compare(column, code)
    else:
        mask = column == codes[0] if len(codes) == 1 else np.isin(column, codes)
    return mask
