"""Constants: from a literal to its attribute value.

A literal with `?` in it becomes a function of the parameters instead. Called by `support.py`.
Values are canonical, and shared by all requests with this statement: nobody may change one.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Final

from stator_core.errors import ValidationException
from stator_core.limits import NESTING_LEVELS_MAX
from stator_core.model.refusals import NumberRefused, ValueRefused
from stator_core.model.values.item import AttributeValue, type_of, validate_value
from stator_core.model.values.number import canonical
from stator_core.requests.partiql.grammar.terms import EMPTY_NAME, TOO_DEEP
from stator_core.requests.partiql.grammar.tokens import NUMBER, STRING
from stator_core.requests.partiql.grammar.tree import Kind, Term

Parameters = Sequence[AttributeValue]
Maker = Callable[[Parameters], AttributeValue]
Constant = AttributeValue | Maker

MIXED_SET: Final = (
    "Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags"
)


def constant_of(term: Term, under: str = "root", depth: int = 0) -> Constant:
    """Convert a term to a constant. Raises ValidationException, as the Maker it returns may.

    `under` is the term's path in errors.
    """
    if depth >= NESTING_LEVELS_MAX:
        raise ValidationException(f"{TOO_DEEP} under {under}")
    match term.kind:
        case Kind.PARAMETER:
            return itemgetter(int(term.text))
        case Kind.SCALAR:
            return _scalar(term, under)
        case Kind.LIST:
            numbered = enumerate(term.parts)
            parts = [constant_of(part, f"{under}[{n}]", depth + 1) for n, part in numbered]
            return _joined(parts, lambda values: {"L": values})
        case Kind.MAP:
            return _map(term, lambda name, part: constant_of(part, f"{under}.{name}", depth + 1))
        case Kind.SET:
            if not term.parts:
                raise ValidationException("Empty bags are not supported")
            if any(part.kind not in (Kind.SCALAR, Kind.PARAMETER) for part in term.parts):
                raise ValidationException(MIXED_SET)
            return _joined([constant_of(part, under) for part in term.parts], _set)
        case Kind.UNSUPPORTED:
            raise ValidationException(term.text)
    shown = term.text or term.token.text
    raise ValidationException(
        f"Unsupported data type: {shown} under key {under}{term.token.place()}"
    )


def item_of(term: Term) -> Constant:
    """Return the item of an INSERT, as a map. Raises ValidationException."""
    if term.kind is not Kind.MAP:
        raise ValidationException(
            "Unsupported format in item expression. Please use struct format {...} to express "
            f"item values for insert statement.{term.token.place()}"
        )
    return _map(term, lambda _name, part: constant_of(part))


def _scalar(term: Term, under: str) -> AttributeValue:
    kind = term.token.kind
    if kind == STRING:
        return {"S": term.text}
    if kind != NUMBER:
        return {"NULL": True} if kind == "NULL" else {"BOOL": kind == "TRUE"}
    try:
        return {"N": canonical(term.text)}
    except NumberRefused as refused:
        raise ValidationException(f"{refused.message_old} under {under}") from None


def _map(term: Term, member: Callable[[str, Term], Constant]) -> Constant:
    members: dict[str, Constant] = {}
    for key, part in zip(term.parts[::2], term.parts[1::2], strict=True):
        if key.kind is not Kind.SCALAR or key.token.kind != STRING:
            raise ValidationException(
                f"The key of a map must be a string in single quotes{key.token.place()}"
            )
        if not key.text:
            raise ValidationException(EMPTY_NAME)
        members[key.text] = member(key.text, part)
    return _joined([*members.values()], lambda made: {"M": dict(zip(members, made, strict=True))})


def _set(members: list[AttributeValue]) -> AttributeValue:
    kind = type_of(members[0])
    if kind not in ("S", "N") or any(kind not in member for member in members):
        raise ValidationException(MIXED_SET)
    value = {kind + "S": [member[kind] for member in members]}
    try:
        validate_value(value)
    except ValueRefused as refused:
        raise ValidationException(refused.message_old) from None
    return value


def _joined(
    parts: list[Constant], join: Callable[[list[AttributeValue]], AttributeValue]
) -> Constant:
    def make(parameters: Parameters) -> AttributeValue:
        return join([part(parameters) if callable(part) else part for part in parts])

    return make if any(map(callable, parts)) else make(())
