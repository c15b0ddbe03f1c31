"""Narrows a policy to what it and another one both permit, for the restore of a pool.

Invariant: the result allows nothing that either does not. Where no statement can say the overlap
of two, it allows less.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Sequence
from typing import Any

from stator_core.model.policies import documents, wildcards
from stator_core.model.policies.normal_form import normalized
from stator_core.model.policies.policy import Kind, PolicyRefused

Statement = dict[str, Any]  # JSON, in the normal form and without a Sid


def statements_of(text: str | None, kind: Kind = Kind.IDENTITY) -> list[Statement]:
    """Return a policy's statements. One that cannot be read denies everything."""
    if text is None:
        return []
    try:
        documents.parse(text, kind, stored=True)
    except PolicyRefused:
        return [documents.in_place_of_unreadable(kind)]
    listed = json.loads(normalized(text))["Statement"]
    return [{name: it for name, it in each.items() if name != "Sid"} for each in listed]


def text_of(statements: Sequence[Statement]) -> str:
    return normalized(json.dumps({"Version": documents.VERSIONS[0], "Statement": statements}))


def denials(statements: Iterable[Statement]) -> list[Statement]:
    return [each for each in statements if each["Effect"] == "Deny"]


def within(own: Sequence[Statement], others: Sequence[Statement]) -> list[Statement]:
    """Return `own`, with each Allow cut down to what the Allows of `others` have too."""
    allows = [each for each in others if each["Effect"] == "Allow"]
    result: list[Statement] = []
    for each in own:
        if each["Effect"] == "Deny" or each in allows:
            result.append(each)
        else:
            parts = [part for other in allows if (part := _overlap(each, other))]
            result += [each] if each in parts else parts
    return result


def narrowed(own: Sequence[Statement], others: Sequence[Statement]) -> list[Statement]:
    """Return statements that allow what both allow, and deny what either denies."""
    return within(own, others) + [each for each in denials(others) if each not in own]


def _overlap(one: Statement, other: Statement) -> Statement | None:
    parts = (
        _principals(one.get("Principal"), other.get("Principal")),
        _patterns("Action", one, other),
        _patterns("Resource", one, other),
        _conditions(one.get("Condition", {}), other.get("Condition", {})),
    )
    result: Statement = {"Effect": "Allow"}
    for part in parts:
        if part is None:
            return None
        result |= part
    return result


def _principals(one: Any, other: Any) -> Statement | None:
    if one is None:
        return {}
    if other in ("*", {"AWS": "*"}) or one == other:
        return {"Principal": one}
    if one in ("*", {"AWS": "*"}):
        return {"Principal": other}
    common = {kind: _common(one[kind], other.get(kind, [])) for kind in one}
    named = {kind: _value(each) for kind, each in common.items() if each}
    return {"Principal": named} if named else None


def _patterns(member: str, one: Statement, other: Statement) -> Statement | None:
    """Return the overlap of two statements' Action or Resource, also of their negations."""
    negated = f"Not{member}"
    granted = [_listed(each[member]) for each in (one, other) if member in each]
    withheld = _united(one.get(negated, []), other.get(negated, []))
    if len(granted) == 2:
        own, others = granted
        kept = [it for it in own if _covers(member, others, it)]
        kept += [it for it in others if _covers(member, own, it) and not _covers(member, kept, it)]
    elif granted and "*" not in granted[0]:
        plain = (it for it in granted[0] if not re.search(r"[*?$]", it))
        kept = [it for it in plain if not _may_match(member, withheld, it)]
    else:
        return {negated: _value(withheld)} if withheld else {}  # A trust policy has no Resource.
    return {member: _value(kept)} if kept else None


def _covers(member: str, patterns: Sequence[str], other: str) -> bool:
    """Return whether a pattern matches all that `other` does. A `?` must not stand for a `*`."""
    usable = (wildcards.template(each) for each in patterns if "?" not in each)
    return other in patterns or any(_matches(member, each, other) for each in usable)


def _may_match(member: str, patterns: Sequence[str], name: str) -> bool:
    return any("$" in each or _matches(member, wildcards.template(each), name) for each in patterns)


def _matches(member: str, template: wildcards.Template, text: str) -> bool:
    pattern = wildcards.widened(template)
    if member == "Resource":
        return wildcards.arn_matcher(pattern)(text)
    lower = tuple(each.lower() if isinstance(each, str) else each for each in pattern)
    return wildcards.matcher(lower)(text.lower())


def _conditions(one: Statement, other: Statement) -> Statement | None:
    """Return the conditions of both. One value of a key must fit, or under a negation none."""
    joined = {operator: dict(keys) for operator, keys in one.items()}
    for operator, keys in other.items():
        own = joined.setdefault(operator, {})
        for key, values in keys.items():
            both = (_united if "Not" in operator else _common)(own.get(key, values), values)
            if not both:
                return None
            own[key] = _value(both)
    return {"Condition": joined} if joined else {}


def _common(one: Any, other: Any) -> list[Any]:
    return [each for each in _listed(one) if each in _listed(other)]


def _united(one: Any, other: Any) -> list[Any]:
    return [*dict.fromkeys((*_listed(one), *_listed(other)))]


def _listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _value(listed: list[Any]) -> Any:
    return listed[0] if len(listed) == 1 else listed
