"""Document paths: resolves their names, looks up their values, and finds overlaps and conflicts.

In: paths as parsed, and the request's ExpressionAttributeNames. Out: resolved elements, the value
at a path, or the error of two paths that overlap or conflict. Used by every module that compiles.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from stator_core.errors import ValidationException
from stator_core.model.expressions.syntax import Arithmetic, Call, Elements, Operand, Path, Value
from stator_core.model.expressions.tokens import invalid

NESTED_KEY: Final = (
    "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: "
)


def resolved(path: Path, names: Mapping[str, str]) -> Path:
    """Return the path with the attribute's own names. Every placeholder must be defined."""
    return Path(tuple([names[e] if type(e) is str and e[0] == "#" else e for e in path.elements]))


def resolved_operand(operand: Operand, names: Mapping[str, str]) -> Operand:
    """Return the operand with every path in it resolved."""
    match operand:
        case Path():
            return resolved(operand, names)
        case Value():
            return operand
        case Call(name, arguments):
            return Call(name, tuple([resolved_operand(each, names) for each in arguments]))
        case Arithmetic(operator, left, right):
            return Arithmetic(
                operator, resolved_operand(left, names), resolved_operand(right, names)
            )


def check_names_defined(parameter: str, used: Iterable[str], names: Mapping[str, str]) -> None:
    """Raise ValidationException for the first `#name` among `used` that stands for nothing."""
    for name in used:
        if name not in names:
            raise invalid(
                parameter,
                "An expression attribute name used in the document path is not defined; "
                f"attribute name: {name}",
            )


def undefined_value(parameter: str, placeholder: str) -> ValidationException:
    return invalid(
        parameter,
        "An expression attribute value used in expression is not defined; "
        f"attribute value: {placeholder}",
    )


def shown(elements: Elements) -> str:
    """Return a path as DynamoDB prints it: `[a, b, [1]]`."""
    return f"[{', '.join(e if isinstance(e, str) else f'[{e}]' for e in elements)}]"


def lookup(item: dict[str, Any], elements: Elements) -> dict[str, Any] | None:
    """Return the value at a resolved path, or None."""
    value: dict[str, Any] | None = item.get(elements[0])  # type: ignore[arg-type]
    for element in elements[1:]:
        if value is None:
            return None
        if isinstance(element, str):
            members = value.get("M")
            value = None if members is None else members.get(element)
        else:
            members = value.get("L")
            value = members[element] if members is not None and element < len(members) else None
    return value


@dataclass(slots=True)
class _Step:
    """A node of the paths seen so far: the first path through it, and where paths go from it."""

    first: Elements
    ends: bool = False
    steps: dict[Any, _Step] = field(default_factory=dict)


def check_distinct_paths(parameter: str, paths: Iterable[Elements]) -> None:
    """Refuse two paths of which one is a prefix of the other, or that take one parent both ways.

    Overlaps go before conflicts; paths are named in the order in which they are written (captured
    2026-10). Takes time linear in the elements of all paths.
    """
    roots: dict[Any, _Step] = {}
    conflict: tuple[Elements, Elements] | None = None
    for path in paths:
        steps = roots
        step: _Step | None = None
        for element in path:
            if conflict is None and steps:
                other = next(iter(steps))
                if type(other) is not type(element):
                    conflict = (steps[other].first, path)
            step = steps.setdefault(element, _Step(path))
            if step.ends:
                raise _quarrel(parameter, "overlap", step.first, path)
            steps = step.steps
        assert step is not None  # a path has at least one element
        if steps:
            raise _quarrel(parameter, "overlap", step.first, path)
        step.ends = True
    if conflict is not None:
        raise _quarrel(parameter, "conflict", *conflict)


def _quarrel(parameter: str, kind: str, one: Elements, two: Elements) -> ValidationException:
    return invalid(
        parameter,
        f"Two document paths {kind} with each other; must remove or rewrite one of these paths; "
        f"path one: {shown(one)}, path two: {shown(two)}",
    )
