"""Finds mistakes in well-formed policies: unknown actions and keys, and impossible conditions.

AWS stores most of these without a word. But a misspelt action in a Deny denies nothing, and a
misspelt key under `ForAllValues:` allows everything. Each function gives the reason, or None.
"""

from __future__ import annotations

import difflib
import json
from collections.abc import Iterable, Sequence
from typing import Any, Final

from stator_core.model.policies import context as keys
from stator_core.model.policies import vocabulary, wildcards
from stator_core.model.policies.checks import FOR_ALL, FOR_ANY, Condition
from stator_core.model.policies.operators import ADDRESS, ARN, DATE, NULL, NUMBER, STRING, TRUTH
from stator_core.model.policies.policy import Kind

_SHOWN_MAX: Final = 120
# The operators that can read a key besides those for strings.
_TYPES: Final = {
    keys.SOURCE_IP: (ADDRESS,),
    keys.CURRENT_TIME: (DATE,),
    keys.TOKEN_ISSUE_TIME: (DATE,),
    keys.EPOCH_TIME: (DATE, NUMBER),
    keys.SECURE_TRANSPORT: (TRUTH,),
    keys.MULTI_FACTOR: (TRUTH,),
    keys.FULL_TABLE_SCAN: (TRUTH,),
    "aws:principalarn": (ARN,),
}


def quoted(text: str) -> str:
    """Return an author's text for a message: short, and without control characters."""
    return json.dumps(text if len(text) <= _SHOWN_MAX else text[:_SHOWN_MAX] + "...")


def hint(word: str, known: Iterable[str]) -> str:
    """Return the end of a message that names the nearest known word, if one is near."""
    spelled = {one.lower(): one for one in known}
    near = difflib.get_close_matches(word[:_SHOWN_MAX].lower(), spelled, n=1, cutoff=0.8)
    return f"; did you mean {spelled[near[0]]}?" if near else ""


def unknown_action(action: str, kind: Kind) -> str | None:
    service, _, name = action.lower().partition(":")
    if kind is Kind.TRUST and service not in ("sts", "*"):
        return f"a trust policy has only actions of sts, not {quoted(action)}"
    known = vocabulary.actions()
    if service not in vocabulary.SERVICES or action.lower() in known:
        return None
    [pattern] = wildcards.filled([wildcards.template(name)], {})
    if any(map(wildcards.matcher(pattern), vocabulary.names(service))):
        return None
    return f"there is no action {quoted(action)}{hint(action, known.values())}"


def unknown_key(key: str, as_variable: bool = False) -> str | None:
    """Return why a context key is wrong, or None. Other services' and providers' keys pass."""
    service, colon, _ = key.partition(":")
    if as_variable and key in keys.SETS:
        return f"{vocabulary.KEYS[key]} has several values, so it cannot be a variable"
    if key in vocabulary.KEYS or (colon and service not in ("aws", "dynamodb")):
        return None
    if key.startswith(vocabulary.TAG_PREFIXES) and key not in vocabulary.TAG_PREFIXES:
        return None
    known = [*vocabulary.KEYS.values(), "aws:PrincipalTag/KEY", "aws:ResourceTag/KEY"]
    return f"there is no context key {quoted(key)}{hint(key, known)}"


def impossible(condition: Condition, earlier: Sequence[Condition]) -> str | None:
    """Return why the condition cannot work, alone or with those before it in its statement."""
    if reason := unknown_key(condition.key) or _unreadable(condition):
        return reason
    for other in earlier:
        if other.key == condition.key and (
            _excludes(condition, other) or _excludes(other, condition)
        ):
            return f"no request can satisfy both this and {other.name}"
    return None


def _unreadable(condition: Condition) -> str | None:
    key, operator = condition.key, condition.operator
    if operator is NULL:
        return None
    if key in keys.SETS and not condition.quantifier:
        return (
            f"this key has several values, which {condition.name} alone never matches; "
            f"write {FOR_ALL}:{condition.name} or {FOR_ANY}:{condition.name}"
        )
    words = vocabulary.WORDS.get(key)
    if (words or key in _TYPES) and operator.type not in (STRING, *_TYPES.get(key, ())):
        return f"{condition.name} cannot read this key's values"
    if words and not condition.variables:
        patterns = wildcards.filled(condition.templates, {})
        for text, pattern in zip(condition.written, patterns, strict=True):
            if all(operator.matcher([pattern])(word) == operator.negated for word in words):
                return f"this key is never {quoted(text)}, only {', '.join(words)}"
    return None


def _excludes(one: Condition, other: Condition) -> bool:
    """Return whether `one` fails wherever `other` holds. Only the plain cases are found."""
    if one.operator is NULL and not one.quantifier and not one.holds({one.key: "present"}):
        return not other.variables and not other.holds({})
    if any(
        c.quantifier or c.if_exists or c.operator.type not in (NUMBER, DATE) for c in (one, other)
    ):
        return False
    relations = (one.operator.relation, other.operator.relation)
    if relations[0] not in ("gt", "ge") or relations[1] not in ("lt", "le"):
        return False
    least, most = min(_bounds(one)), max(_bounds(other))
    return bool(least > most or (least == most and relations != ("ge", "le")))


def _bounds(condition: Condition) -> list[Any]:
    return [condition.operator.type.read(text) for text in condition.written]
