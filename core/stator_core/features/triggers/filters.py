"""Lambda's filter patterns: whether a record matches one of them.

A pattern mirrors the record. All its fields must match, and a leaf is a list of alternatives. Of a
list in the record one element must match, and all fields below it in the same element.
"""

from __future__ import annotations

import json
import operator
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

DEPTH_MAX: Final = 100
_ABSENT: Final = object()
_COMPARISONS: Final = {
    "<": operator.lt,
    "<=": operator.le,
    "=": operator.eq,
    ">=": operator.ge,
    ">": operator.gt,
}

Test = Callable[[Any], bool]


class InvalidPattern(ValueError):
    """The text says what is wrong with it."""


class _Members(NamedTuple):
    """Of a JSON object, which may have a name twice."""

    pairs: list[tuple[str, Any]]


@lru_cache(maxsize=1024)
def matcher(patterns: tuple[str, ...]) -> Test:
    """Without patterns everything matches. Raises InvalidPattern."""
    tests = [_compiled(each) for each in patterns]
    return (lambda record: any(test(record) for test in tests)) if tests else lambda _: True


def _compiled(pattern: str) -> Test:
    try:
        parsed = json.loads(pattern, object_pairs_hook=_Members)
    except (ValueError, RecursionError) as error:
        raise InvalidPattern(f"it is no JSON: {error}") from None
    return _object([parsed], 0)


def _object(given: Sequence[Any], depth: int) -> Test:
    """Of all objects that stand under one name."""
    if depth > DEPTH_MAX or not all(isinstance(it, _Members) and it.pairs for it in given):
        raise InvalidPattern(f"an object with members is needed, at most {DEPTH_MAX} deep")
    leaves: dict[str, Test] = {}
    below: dict[str, list[_Members]] = {}
    choices: list[list[Test]] = []
    for name, value in (pair for each in given for pair in each.pairs):
        first, dot, rest = name.partition(".")
        if dot:
            below.setdefault(first, []).append(_Members([(rest, value)]))
        elif isinstance(value, _Members):
            below.setdefault(name, []).append(value)
        elif not isinstance(value, list) or not value:
            raise InvalidPattern(f"{name} needs an object, or a list of alternatives")
        elif name == "$or":
            choices.append([_object([each], depth + 1) for each in value])
        else:
            leaves[name] = _leaf(value)
    fields = [*leaves.items(), *((name, _object(its, depth + 1)) for name, its in below.items())]

    def matches(found: Any) -> bool:
        if isinstance(found, list) and found:
            return any(map(matches, found))
        members = found if isinstance(found, dict) else {}
        return all(test(members.get(name, _ABSENT)) for name, test in fields) and all(
            any(test(members) for test in each) for each in choices
        )

    return matches


def _leaf(alternatives: list[Any]) -> Test:
    tests = [*map(_alternative, alternatives)]
    return lambda found: any(
        test(value) for value in [*_values(found)] or [_ABSENT] for test in tests
    )


def _values(found: Any) -> Iterator[Any]:
    if isinstance(found, list):
        for each in found:
            yield from _values(each)
    elif found is not _ABSENT and not isinstance(found, dict):
        yield found


def _alternative(given: Any) -> Test:
    if isinstance(given, list):
        raise InvalidPattern("an alternative is no list")
    if not isinstance(given, _Members):
        return lambda value: value == given and isinstance(value, bool) == isinstance(given, bool)
    match given.pairs:
        case [("exists", bool(exists))]:
            return lambda value: (value is not _ABSENT) == exists
        case [("prefix", str(text))]:
            return lambda value: isinstance(value, str) and value.startswith(text)
        case [("suffix", str(text))]:
            return lambda value: isinstance(value, str) and value.endswith(text)
        case [("equals-ignore-case", str(text))]:
            return lambda value: isinstance(value, str) and value.lower() == text.lower()
        case [("anything-but", others)] if others != []:
            tests = [*map(_alternative, others if isinstance(others, list) else [others])]
            return lambda value: value is not _ABSENT and not any(test(value) for test in tests)
        case [("numeric", list(bounds))] if len(bounds) in (2, 4):
            return _numeric(bounds[::2], bounds[1::2])
    raise InvalidPattern("an alternative is a value, or one of the known comparisons")


def _numeric(signs: list[Any], numbers: list[Any]) -> Test:
    if not all(isinstance(it, str) and it in _COMPARISONS for it in signs):
        raise InvalidPattern("numeric compares by <, <=, =, >= or >")
    if not all(type(each) in (int, float) for each in numbers):
        raise InvalidPattern("numeric compares with numbers")
    bounds = [*zip(map(_COMPARISONS.__getitem__, signs), numbers, strict=True)]
    return lambda value: type(value) in (int, float) and all(it(value, to) for it, to in bounds)
