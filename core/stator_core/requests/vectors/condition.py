"""SearchConditionExpression: equalities of attributes and values, joined by AND."""

from __future__ import annotations

from functools import lru_cache
from typing import Final

from stator_core.model.expressions.condition_rules import check_leaf, resolved_leaf
from stator_core.model.expressions.parser import parse_condition
from stator_core.model.expressions.substitutions import Substitutions
from stator_core.model.expressions.syntax import (
    And,
    Comparison,
    ConditionTree,
    ParsedCondition,
    Path,
    Value,
)
from stator_core.model.expressions.tokens import invalid
from stator_core.model.values.item import Item

PARAMETER: Final = "SearchConditionExpression"
TEXTS_KEPT: Final = 64


def equalities_of(text: str, substitutions: Substitutions) -> Item:
    """The value that each attribute must have. Raises ValidationException."""
    parsed = _parsed(text)
    for leaf in parsed.leaves:
        check_leaf(leaf, PARAMETER, substitutions.names, substitutions.values)
    substitutions.note_use(frozenset(parsed.names), frozenset(parsed.values))
    if not _has_only_equalities(parsed.root):
        raise invalid(PARAMETER, f"Invalid comparator used in {PARAMETER}")
    equalities: Item = {}
    for leaf in parsed.leaves:
        match resolved_leaf(leaf, substitutions.names):
            case Comparison(_, Path((str(name),)), Value(placeholder)) | Comparison(
                _, Value(placeholder), Path((str(name),))
            ) if name not in equalities:
                equalities[name] = substitutions.values[placeholder]
            case _:  # UNCONFIRMED
                raise invalid(
                    PARAMETER, "Each condition must compare another top-level attribute to a value"
                )
    return equalities


@lru_cache(TEXTS_KEPT)
def _parsed(text: str) -> ParsedCondition:
    return parse_condition(PARAMETER, text)


def _has_only_equalities(tree: ConditionTree) -> bool:
    if isinstance(tree, And):
        return all(map(_has_only_equalities, tree.conditions))
    return isinstance(tree, Comparison) and tree.operator == "="
