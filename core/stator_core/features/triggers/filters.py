"""Lambda's filter patterns: whether a record matches one of them, as AWS's event-ruler decides.

A pattern mirrors the record. All its fields must match, and a leaf is a list of alternatives. Of a
list in the record one element must match, and all fields below it in the same element. A dot in a
name, of the pattern or of the record, is the same as a level.
"""

from __future__ import annotations

import ipaddress
import json
import operator
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final, NamedTuple, NoReturn

from stator_core.text_cache import text_cache

CHARACTERS_MAX: Final = 4096
DEPTH_MAX: Final = 100
NAMES_MAX: Final = 10_000  # in the paths of all fields, once each `$or` is multiplied out
_SIGNS: Final = {
    "<": operator.lt,
    "<=": operator.le,
    "=": operator.eq,
    ">=": operator.ge,
    ">": operator.gt,
}
_IGNORING_CASE: Final = "equals-ignore-case"

Test = Callable[[Any], bool]
Path = tuple[str, ...]


class InvalidPattern(ValueError):
    """A filter pattern is invalid. The message says why."""


class _Members(NamedTuple):
    """The members of a JSON object, as pairs, because a name may occur twice."""

    pairs: list[tuple[str, Any]]


class _Field(NamedTuple):
    path: Path
    tests: list[Test]
    may_lack: bool


_Rule = dict[Path, _Field]  # one way through all `$or`


@text_cache(512 << 10)
def matcher(patterns: tuple[str, ...]) -> Test:
    """Compile patterns into a test. Without any, everything matches. Raises InvalidPattern."""
    rules = [
        sorted(rule.values(), key=lambda field: ".".join(field.path))
        for pattern in patterns
        for rule in _with_object([{}], (), _parsed(pattern), 0)
    ]
    return lambda record: not rules or any(_hold(fields, 0, [record]) for fields in rules)


# Matching. `found` is what the record has at the first `depth` names of the fields' paths.


def _hold(fields: Sequence[_Field], depth: int, found: list[Any]) -> bool:
    if any(type(each) is list for each in found):
        return _hold_in_an_element(fields, depth, found)
    below: dict[str, list[_Field]] = {}
    for field in fields:
        if len(field.path) > depth:
            below.setdefault(field.path[depth], []).append(field)
        elif values := [each for each in found if type(each) is not dict]:
            if not any(test(value) for value in values for test in field.tests):
                return False
        elif not field.may_lack:
            return False
    return all(_hold(its, depth + 1, [*_members(found, name)]) for name, its in below.items())


def _hold_in_an_element(fields: Sequence[_Field], depth: int, found: list[Any]) -> bool:
    """Return whether the fields all match within one element of a list.

    Until a field has chosen the element by a value, a field counts as absent only if all elements
    lack it.
    """
    others = [each for each in found if type(each) is not list]
    elements = [it for each in found if type(each) is list for it in each]
    for at, field in enumerate(fields):
        if not field.may_lack or _has_value(found, field.path[depth:]):
            rest = [field._replace(may_lack=False), *fields[at + 1 :]]
            choices = ([*others, each] for each in elements) if elements else [others]
            return any(_hold(rest, depth, each) for each in choices)
    return True


def _has_value(found: list[Any], path: Path) -> bool:
    for name in path:
        found = [*_members([*_flat(found)], name)]
    return any(type(each) is not dict for each in _flat(found))


def _flat(found: list[Any]) -> Iterator[Any]:
    for each in found:
        yield from _flat(each) if type(each) is list else (each,)


def _members(found: list[Any], name: str) -> Iterator[Any]:
    dotted = f"{name}."
    for each in found:
        for key in each if type(each) is dict else ():
            if key == name:
                yield each[key]
            elif key.startswith(dotted):
                yield {key.removeprefix(dotted): each[key]}


# Compiling.


def _refuse(why: str) -> NoReturn:
    raise InvalidPattern(why)


def _parsed(pattern: str) -> Any:
    if len(pattern) > CHARACTERS_MAX:
        _refuse(f"it has over {CHARACTERS_MAX} characters")
    try:
        return json.loads(pattern, object_pairs_hook=_Members, parse_constant=_refuse)
    except (ValueError, RecursionError) as error:
        raise InvalidPattern(f"it is no JSON: {error}") from None


def _with_object(rules: list[_Rule], above: Path, given: Any, depth: int) -> list[_Rule]:
    """Return the rules with an object's fields added. If a field comes twice, the last counts."""
    if not isinstance(given, _Members) or not given.pairs:
        _refuse("an object with members is needed")
    for name, value in given.pairs:
        path = (*above, *name.split("."))
        if max(depth, len(path)) > DEPTH_MAX:
            _refuse(f"it is over {DEPTH_MAX} levels deep")
        if isinstance(value, _Members):
            rules = _with_object(rules, path, value, depth + 1)
        elif not isinstance(value, list) or not value:
            _refuse(f"{name} needs an object, or a list of alternatives")
        elif name == "$or":
            rules = _with_choice(rules, above, value, depth + 1)
        else:
            tests = [*map(_alternative, value)]
            field = _Field(path, [it for it in tests if it is not None], None in tests)
            rules = _bounded([rule | {path: field} for rule in rules])
    return rules


def _with_choice(rules: list[_Rule], above: Path, choices: list[Any], depth: int) -> list[_Rule]:
    if len(choices) < 2:
        _refuse("$or needs two patterns or more")
    made: list[_Rule] = []
    for each in choices:
        made = _bounded(made + _with_object(rules, above, each, depth))
    return made


def _bounded(rules: list[_Rule]) -> list[_Rule]:
    if sum(sum(map(len, rule)) for rule in rules) > NAMES_MAX:
        _refuse("it has too many combinations of $or")
    return rules


def _alternative(given: Any) -> Test | None:
    """Compile one alternative into a test, or return None if the field must be absent."""
    if isinstance(given, list):
        _refuse("an alternative is no list")
    if not isinstance(given, _Members):
        return _equals(given)
    match given.pairs:
        case [("exists", bool(exists))]:
            return (lambda _: True) if exists else None
        case [("anything-but", others)]:
            tests = _excluded(others)
            return lambda value: not any(test(value) for test in tests)
        case [("numeric", list(bounds))]:
            return _numeric(bounds)
        case [("prefix" | "suffix" as kind, _Members([("equals-ignore-case", str(text))]))]:
            test = _of_text(kind, text.lower())
            return lambda value: isinstance(value, str) and test(value.lower())
        case [(kind, str(text))]:
            return _of_text(kind, text)
    _refuse("an alternative is a value, or one of the known comparisons")


def _equals(given: Any) -> Test:
    return lambda value: value == given and isinstance(value, bool) == isinstance(given, bool)


def _excluded(given: Any) -> list[Test]:
    kind = None
    if isinstance(given, _Members) and len(given.pairs) == 1:
        [(kind, given)] = given.pairs
    listed = given if isinstance(given, list) else [given]
    types = {*map(type, listed)}
    if kind is None and types and (types == {str} or types <= {int, float}):
        return [*map(_equals, listed)]
    if types == {str} and (
        kind == _IGNORING_CASE or (kind in ("prefix", "suffix", "wildcard") and all(listed))
    ):
        return [_of_text(str(kind), each) for each in listed]
    _refuse("anything-but takes texts, numbers, or a comparison of texts")


def _of_text(kind: str, text: str) -> Test:
    test: Callable[[str], bool]
    match kind:
        case "exactly":
            test = text.__eq__
        case "prefix":
            test = operator.methodcaller("startswith", text)
        case "suffix":
            test = operator.methodcaller("endswith", text)
        case "equals-ignore-case":
            test = lambda value: value.lower() == text.lower()
        case "wildcard":
            test = _wildcard(text)
        case "cidr":
            test = _cidr(text)
        case _:
            _refuse(f"{kind} is no comparison of texts")
    return lambda value: isinstance(value, str) and test(value)


def _wildcard(text: str) -> Callable[[str], bool]:
    """Compile a wildcard. It uses no regular expression, which could be very slow on many stars."""
    parts = [""]
    for token in re.findall(r"\\.?|\*+|[^\\*]+", text, re.DOTALL):
        if token == "*":
            parts.append("")
        elif token[0] not in "\\*" or token in ("\\*", "\\\\"):
            parts[-1] += token.removeprefix("\\")
        else:
            _refuse("a wildcard has no two stars in a row, and escapes only * and \\")

    def matches(value: str) -> bool:
        at, end = len(parts[0]), len(value) - len(parts[-1])
        for part in parts[1:-1]:
            if (at := value.find(part, at)) < 0:
                return False
            at += len(part)
        return at <= end and value.startswith(parts[0]) and value.endswith(parts[-1])

    return matches if len(parts) > 1 else parts[0].__eq__


def _cidr(text: str) -> Callable[[str], bool]:
    try:
        network = ipaddress.ip_network(text if "/" in text else "", strict=False)
    except ValueError:
        _refuse("cidr takes a network such as 10.0.0.0/8")

    def matches(value: str) -> bool:
        try:
            return ipaddress.ip_address(value) in network
        except ValueError:
            return False

    return matches


def _numeric(bounds: list[Any]) -> Test:
    match bounds:
        case ["<" | "<=" | "=" | ">=" | ">", number] if _is_number(number):
            pass
        case [">" | ">=", low, "<" | "<=", high] if _is_number(low) and _is_number(high):
            if low >= high:
                _refuse("the lower bound of numeric must be under the upper")
        case _:
            _refuse('numeric takes ["=", 1], or a range such as [">", 1, "<=", 9]')
    pairs = [*zip(map(_SIGNS.__getitem__, bounds[::2]), bounds[1::2], strict=True)]
    return lambda value: _is_number(value) and all(sign(value, to) for sign, to in pairs)


def _is_number(value: Any) -> bool:
    return type(value) in (int, float)
