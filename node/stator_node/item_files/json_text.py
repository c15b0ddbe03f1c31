"""JSON whose numbers stay text, and the line of each value in it."""

from __future__ import annotations

import functools
import json
import re
from collections import Counter
from typing import Any, Final

import orjson

Path = tuple[str | int, ...]

_BLANKS: Final = re.compile(r"[ \t\r\n]*")
# What a reader would not see, or what would turn the text around it.
_UNSEEN: Final = re.compile(r"[\x7f-\x9f\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]")
_HINTS: Final = {
    "'“”„‘’": "JSON takes only straight double quotes",
    "/#": "JSON has no comments",
    "`": "JSON has no backticks. Remove the code fence",
    "\xa0": "This is a no-break space: replace it with a blank",
}


class Number(str):
    """A number as it was written."""

    __slots__ = ()


class Repeating(dict[str, Any]):
    """An object that has the member `name` twice."""

    name: str


class WrongText(Exception):
    """The message begins with the line."""

    def __init__(self, line: int, cause: str, column: int = 0) -> None:
        super().__init__(f"Line {line}{f', column {column}' if column else ''}: {cause}")
        self.line = line


def _object(members: list[tuple[str, Any]]) -> dict[str, Any]:
    if len(made := dict(members)) == len(members):
        return made
    repeating = Repeating(made)
    ((repeating.name, _),) = Counter(name for name, _ in members).most_common(1)
    return repeating


_DECODER: Final = json.JSONDecoder(
    object_pairs_hook=_object, parse_int=Number, parse_float=Number, parse_constant=Number
)


def read(text: str) -> Any:
    """Parse one JSON value. Raises WrongText."""
    value, end = read_at(text, skip_blanks(text, 0))
    if end < len(text):
        raise wrong_at(text, end, "Text follows the end of the JSON")
    return value


def read_at(text: str, start: int) -> tuple[Any, int]:
    """Return the value at `start`, and where the next thing begins. Raises WrongText."""
    try:
        value, end = _DECODER.raw_decode(text, start)
    except json.JSONDecodeError as error:
        raise wrong_at(text, error.pos, re.sub(r"( starting)? at$", "", error.msg)) from None
    except RecursionError:
        raise wrong_at(text, start, "This is nested too deeply") from None
    return value, skip_blanks(text, end)


def skip_blanks(text: str, start: int) -> int:
    blanks = _BLANKS.match(text, start)
    return blanks.end() if blanks else start


def wrong_at(text: str, at: int, cause: str) -> WrongText:
    """Return the error at a position, in plainer words than `cause` for the usual slips."""
    found, before = text[at : at + 1], text[:at].rstrip()
    if not found:
        at, cause = len(before), "The JSON ends too early"
    elif found in "}]" and before.endswith(","):
        at, cause = len(before) - 1, "Remove this last comma"
    elif cause.startswith("Illegal trailing comma"):  # `at` is the comma.
        cause = "Remove this last comma"
    elif cause == "Invalid control character":
        cause = r"A string is not closed, or has a tab or line end. Write those as \t and \n"
    else:
        cause = next((hint for signs, hint in _HINTS.items() if found in signs), cause)
    return WrongText(text.count("\n", 0, at) + 1, f"{cause}.", at - text.rfind("\n", 0, at))


def line_of(text: str, path: Path) -> int:
    """Return the line that `path` leads to in a well-formed text, as far as it leads."""
    return Lines(text).of(path, 0)


class Lines:
    """Finds the lines of several values in one text, and parses no part of it twice for that."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._offsets_in = functools.cache(functools.partial(offsets_in, text))

    def of(self, path: Path, start: int) -> int:
        at = skip_blanks(self._text, start)
        for step in path:
            at = self._offsets_in(at).get(step, at)
        return self._text.count("\n", 0, at) + 1


def offsets_in(text: str, start: int) -> dict[str | int, int]:
    """Return where each member or element of a well-formed value begins."""
    offsets: dict[str | int, int] = {}
    opening, at = text[start], skip_blanks(text, start + 1)
    while opening in "{[" and text[at] not in "}]":
        step = len(offsets)
        if opening == "{":
            step, colon = read_at(text, at)
            at = skip_blanks(text, colon + 1)
        offsets[step] = at
        _, at = read_at(text, at)
        at = skip_blanks(text, at + (text[at] == ","))
    return offsets


def written(value: Any, option: int = 0) -> str:
    """Write JSON with numbers as they were read, and invisible characters escaped.

    `option` is orjson's.
    """
    option |= orjson.OPT_PASSTHROUGH_SUBCLASS
    text = orjson.dumps(value, lambda number: orjson.Fragment(str(number)), option).decode()
    return _UNSEEN.sub(lambda sign: f"\\u{ord(sign[0]):04x}", text)
