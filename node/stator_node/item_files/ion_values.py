"""Attribute values as Ion text, and back. AWS: "DynamoDB table export output format"."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from stator_core.limits import NESTING_LEVELS_MAX
from stator_core.model.values.item import AttributeValue, Item
from stator_node.item_files.rows import (
    ITEM_TWICE,
    ROW_TOKENS_MAX,
    TOO_MANY_VALUES,
    Unreadable,
    WrongRow,
    check_only_item,
    shown,
)

_VALUES_MAX: Final = ROW_TOKENS_MAX // 4
SETS: Final = {"$dynamodb_SS": "SS", "$dynamodb_NS": "NS", "$dynamodb_BS": "BS"}
_LETTERS: Final = dict(zip("0abtnvfr\\\"'", "\0\a\b\t\n\v\f\r\\\"'", strict=True))
_UNESCAPED: Final = {**_LETTERS, "/": "/", "?": "?", "\n": ""}
_ESCAPED: Final = {character: "\\" + letter for letter, character in _LETTERS.items()}
_TO_ESCAPE: Final = {quote: re.compile(rf"[\x00-\x1f\x7f-\x9f\\{quote}]") for quote in "\"'"}
_ESCAPE = re.compile(r"\\(x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|.)", re.DOTALL)
_BARE_NAME = re.compile(r"(?!(?:null|true|false|nan|\$\d+)\Z)[A-Za-z_$][\w$]*", re.ASCII)
_DECIMAL = re.compile(r"-?(?:0|[1-9][\d_]*+)(?:\.[\d_]*+)?(?:[dDeE][+-]?\d++)?", re.ASCII)
_RADIX = re.compile(r"-?0(?:[xX](?:_?[0-9a-fA-F]){1,200}|[bB](?:_?[01]){1,500})")
_TOKEN = re.compile(
    r"""(?>(?:\s++|//[^\n]*+|/\*.*?\*/)*)
    ( "(?>(?:[^"\\\n]++|\\.)*)" | '''(?>(?:[^'\\]++|\\.|'(?!''))*)'''
    | '(?>(?:[^'\\\n]++|\\.)*)'
    | \{\{[^}]*+\}\} | [\w$.+-]++ | :: | . )""",
    re.DOTALL | re.VERBOSE,
)


def text_of(item: Item) -> str:
    """Write a canonical item as a struct."""
    members = (
        f"{name if _BARE_NAME.fullmatch(name) else _quoted(name, chr(39))}:{_text(value)}"
        for name, value in item.items()
    )
    return f"{{{','.join(members)}}}"


def _text(value: AttributeValue) -> str:
    ((kind, content),) = value.items()
    match kind:
        case "S":
            return _quoted(content, '"')
        case "N":
            return _decimal(content)
        case "B":
            return f"{{{{{content}}}}}"
        case "BOOL":
            return "true" if content else "false"
        case "NULL":
            return "null"
        case "M":
            return text_of(content)
        case "L":
            return f"[{','.join(map(_text, content))}]"
    return f"$dynamodb_{kind}::[{','.join(_text({kind[0]: each}) for each in content)}]"


def _quoted(text: str, quote: str) -> str:
    escape = lambda found: _ESCAPED.get(found[0]) or f"\\x{ord(found[0]):02x}"
    return quote + _TO_ESCAPE[quote].sub(escape, text) + quote


def _decimal(number: str) -> str:
    whole, _, fraction = number.partition(".")
    if not fraction:
        digits = whole.rstrip("0") or whole
        return f"{whole}." if digits == whole else f"{digits}d{len(whole) - len(digits)}"
    if whole in ("0", "-0") and fraction.startswith("000000"):
        return f"{whole[:-1]}{fraction.lstrip('0')}d-{len(fraction)}"
    return number


def item_of(text: str) -> dict[str, Any]:
    """Parse the item of `{Item:{...}}`. Raises WrongRow, and Unreadable for what is no Ion."""
    members = Parser(text).row()
    item: Item | None = dict(members).get("Item", {}).get("M")
    if item is None:
        raise WrongRow(f"Each row must be one {{Item:{{...}}}}, not {shown(text)}")
    check_only_item(name for name, _ in members)
    if len(members) > 1:
        raise WrongRow(ITEM_TWICE)
    return item


class Parser:
    """Reads what an import takes. `ion_records.py` takes less."""

    levels_max = NESTING_LEVELS_MAX
    wrong_type: type[Exception] = WrongRow

    def __init__(self, text: str) -> None:
        self._tokens = (found[1] for found in _TOKEN.finditer(text))
        self._next = next(self._tokens, "")
        self._values = 0

    def row(self) -> list[tuple[str, AttributeValue]]:
        self._expect("{")
        return [(self._name(), self.value(-1)) for _ in self._until("}")]

    def value(self, depth: int) -> AttributeValue:
        self._count()
        if depth > self.levels_max:
            raise WrongRow("Nesting Levels have exceeded supported limits")
        token, kind = self._take(), None
        while self._next == "::":
            self._count()
            kind = self._set_kind(token.strip("'"), kind)
            self._take()
            token = self._take()
        if token == "[":
            elements = [self.value(depth + 1) for _ in self._until("]")]
            if kind is None:
                return {"L": elements}
            if all(kind[0] in each for each in elements):
                return {kind: [each[kind[0]] for each in elements]}
        if kind is not None:
            raise self.wrong_type(
                f"$dynamodb_{kind} must be a list of values of the type {kind[0]}"
            )
        if token == "{":
            return {"M": {self._name(): self.value(depth + 1) for _ in self._until("}")}}
        if len(token) > 1 and token.startswith(('"', "'''")):
            return {"S": self._string(token)}
        return self._scalar(token)

    def _set_kind(self, annotation: str, kind: str | None) -> str | None:
        """Return the kind of set after an annotation. `kind` is what earlier ones have said."""
        return SETS.get(annotation, kind)

    def _scalar(self, token: str) -> AttributeValue:
        return _scalar(token)

    def _count(self) -> None:
        self._values += 1
        if self._values > _VALUES_MAX:
            raise WrongRow(TOO_MANY_VALUES)

    def _take(self) -> str:
        token, self._next = self._next, next(self._tokens, "")
        return token

    def _expect(self, desired: str) -> None:
        if (token := self._take()) != desired:
            raise Unreadable(f"No Ion: {shown(token)} stands where {desired!r} should")

    def _until(self, closing: str) -> Iterator[None]:
        while self._next != closing:
            yield
            if self._next != closing:
                self._expect(",")
        self._take()

    def _name(self) -> str:
        name = self._take()
        if len(name) > 1 and name[0] in "\"'":
            name = self._string(name)
        elif not _BARE_NAME.fullmatch(name):
            raise Unreadable(f"No Ion: {shown(name)} is no name unless it stands in quotes")
        self._expect(":")
        return name

    def _string(self, token: str) -> str:
        if not token.startswith("'''"):
            return _unescaped(token[1:-1])
        parts = [token[3:-3]]
        while self._next.startswith("'''"):
            self._count()
            parts.append(self._take()[3:-3])
        return _unescaped("".join(parts))


def _scalar(token: str) -> AttributeValue:
    if _DECIMAL.fullmatch(token):
        return {"N": token.lower().replace("_", "").replace("d", "e")}
    if token in ("true", "false"):
        return {"BOOL": token == "true"}
    if token.partition(".")[0] == "null":
        return {"NULL": True}
    if token.startswith("{{"):
        return {"B": "".join(token[2:-2].split())}
    if _RADIX.fullmatch(token):
        return {"N": str(int(token, 0))}
    if len(token) > 1 or token.isalpha() or token == "(":
        raise WrongRow(f"DynamoDB has no type for the Ion value {shown(token)}")
    raise Unreadable(f"No Ion: {shown(token)} stands where a value should")


def _unescaped(text: str) -> str:
    def character(found: re.Match[str]) -> str:
        return chr(int(found[1][1:], 16)) if len(found[1]) > 1 else _UNESCAPED[found[1]]

    if "\\" not in text:
        return text
    try:  # By way of UTF-16, which joins the halves of surrogate pairs.
        return _ESCAPE.sub(character, text).encode("utf-16", "surrogatepass").decode("utf-16")
    except KeyError, ValueError, OverflowError:
        raise Unreadable(f"No Ion: {shown(text)} has a wrong escape") from None
