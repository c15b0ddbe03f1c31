"""Parses YAML or JSON into mappings and lists that remember their line numbers.

A scalar stays the text that was written, or is None: `2012-10-17` is no date, and `0123` no
number. Invariants: nesting and what aliases expand to are bounded; a key that is there twice is
refused outside templates, since the first may have denied; no message quotes a value, which may be
a secret.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final

import yaml

from stator_core import text_files
from stator_core.located import FileRefused, Items, Members, Place, Unquoted

DEPTH_MAX: Final = 32
VALUES_MAX: Final = 200_000  # of a file, with its aliases expanded
CHARACTERS_MAX: Final = 8 << 20  # likewise
TEMPLATE_DEPTH_MAX: Final = 64  # The CDK nests functions deeply.
TEMPLATE_ALIASES_MAX: Final = 1_000
REPEATS_NAMED_MAX: Final = 10  # of a document

_LOADER: Final = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
_NULLS: Final = ("", "~", "null", "Null", "NULL")
_MERGE: Final = "<<"
# Byte-order marks, also of files that were joined, and what comes along from a web page.
_INVISIBLE: Final = "\ufeff\u200b"
# A string of JSON, and its colon if it is a name. Otherwise what is invisible between strings.
_JSON_STRING: Final = re.compile(rf'"([^"\\]*(?:\\.[^"\\]*)*)"(?=(\s*+:)?)|[{_INVISIBLE}]')
_BLANKS: Final = re.compile("^[ \xa0]+|:\xa0+|(?<!\xa0)\xa0+:\xa0*", re.MULTILINE)


def documents(
    data: bytes, file: str, *, is_template: bool = False, warnings: list[str] | None = None
) -> list[Any]:
    """Return the documents that are not empty. Raises FileRefused.

    In a template, a tag is CloudFormation's short form of a function: `!Sub x` is `Fn::Sub: x`.
    Its scalars without quotes are `Unquoted`.

    If `warnings` is given, the last of two equal keys wins, as in CloudFormation, and a warning is
    appended. Kubernetes objects are still refused: there it means that a `---` is missing.
    """
    reader = partial(_Reader, file=file, is_template=is_template, warnings=warnings)
    text = _as_yaml(text_of(data, file))
    if not text.strip():
        raise FileRefused(Place(file), "is empty; to declare nothing, leave a comment in it")
    try:
        return _yaml_documents(text, file, reader)
    except yaml.MarkedYAMLError as error:
        raise _unreadable(error, text, file) from None
    except yaml.YAMLError:
        odd = re.search("[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f]", text)
        line = text.count("\n", 0, odd.start()) + 1 if odd else 0
        raise FileRefused(Place(file, line), "a control character; save it as UTF-8") from None


def text_of(data: bytes, file: str) -> str:
    """Raises FileRefused."""
    try:
        return text_files.text_of(data)
    except text_files.NotText as error:
        raise FileRefused(Place(file, error.line), error.cause) from None


def _as_yaml(text: str) -> str:
    """Return a text for YAML's parser, which reads JSON too, and knows the line of each value."""
    visible = re.sub(f"[{_INVISIBLE}]", "", text)
    if _is_json(visible):
        text = _JSON_STRING.sub(_yaml_string, text)
    else:
        text = _BLANKS.sub(lambda blanks: blanks[0].replace("\xa0", " "), visible)
    is_in_brackets = text.lstrip().startswith(("{", "["))  # Only there may tabs indent.
    return text.replace("\t", " ") if is_in_brackets else text


def _yaml_string(found: re.Match[str]) -> str:
    """Spell a string of JSON in ASCII, because YAML refuses or changes some other characters.

    A name gets YAML's `?`, without which it must be short and on the line of its colon.
    """
    written, colon = found.groups()
    if written is None:
        return ""
    value = json.loads(f'"{written.strip(_INVISIBLE)}"')
    escaped = value.encode("unicode_escape").decode().replace('"', '\\"')
    return f'? "{escaped}"' if colon else f'"{escaped}"'


def _is_json(text: str) -> bool:
    try:
        json.loads(text, parse_int=str)
    except ValueError, RecursionError:
        return False
    return True


def _yaml_documents(text: str, file: str, reader: Callable[[Any], _Reader]) -> list[Any]:
    try:
        return reader(yaml.parse(text, _LOADER)).documents()
    except yaml.MarkedYAMLError as error:
        if "Unicode character escape" not in (error.problem or ""):
            raise
    # JSON that was pasted into YAML has surrogate pairs, which only the slower parser takes.
    try:
        return reader(yaml.parse(text, yaml.BaseLoader)).documents()
    except ValueError, OverflowError:
        raise FileRefused(Place(file), "an escape with \\U names no character") from None


def _paired(text: str, place: Place) -> str:
    """Replace each pair of surrogates by the character that it stands for."""
    try:
        return text if text.isascii() else text.encode("utf-16", "surrogatepass").decode("utf-16")
    except UnicodeDecodeError:
        raise FileRefused(place, "half of a surrogate pair; write the character itself") from None


def _unreadable(error: yaml.MarkedYAMLError, text: str, file: str) -> FileRefused:
    marks = [mark.line + 1 for mark in (error.problem_mark, error.context_mark) if mark]
    line, begun = (marks[0], marks[-1]) if marks else (0, 0)
    cause = f"neither YAML nor JSON: {error.problem}"
    written = "".join(text.split("\n")[line - 1 : line])
    if written.startswith("```"):
        cause = "take out the ``` of Markdown"
    elif re.search(r"^\s*/[/*]", "\n".join(text.split("\n")[max(line - 2, 0) : line]), re.M):
        cause = "a comment begins with #, also in JSON"
    elif "alias" in (error.context or ""):
        cause = 'write a * in quotes: "*"'
    elif "\t" in written:
        cause += "; indent by blanks, not by tabs"
    elif begun != line:
        cause += f", {error.context} that begins in line {begun}"
    return FileRefused(Place(file, line), cause)


def _function(name: str, argument: Any, place: Place) -> Members:
    function = Members(place)
    function.put(name if name in ("Ref", "Condition") else f"Fn::{name}", argument, place)
    return function


def _listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


class _Reader:
    """Builds from the parser's events, so it can stop before anything large is made."""

    def __init__(
        self, events: Iterator[Any], file: str, is_template: bool, warnings: list[str] | None
    ) -> None:
        self._warnings = warnings
        self._repeats: list[tuple[Place, str]] = []  # the keys that this document has twice
        self._events = events
        self._file = file
        self._is_template = is_template
        self._depth_max = TEMPLATE_DEPTH_MAX if is_template else DEPTH_MAX
        self._aliases = 0
        self._anchors: dict[str, tuple[Any, int, int, int]] = {}
        self._values = self._characters = self._deepest = 0

    def documents(self) -> list[Any]:
        starts = (each for each in self._events if isinstance(each, yaml.DocumentStartEvent))
        found = (self._document() for _ in starts)
        return [each for each in found if each is not None]

    def _document(self) -> Any:
        document = self._value(next(self._events), 0)
        repeats, self._repeats = self._repeats, []
        if not repeats:
            return document
        if self._warnings is None or (isinstance(document, dict) and "apiVersion" in document):
            place, cause = repeats[0]
            raise FileRefused(place, f"{cause}; is a --- missing?")
        for place, cause in repeats[:REPEATS_NAMED_MAX]:
            self._warnings.append(f"{place}: {cause}; the last one is used")
        if more := len(repeats[REPEATS_NAMED_MAX:]):
            self._warnings.append(f"{self._file}: {more} more keys are written twice")
        return document

    def _place(self, event: Any) -> Place:
        return Place(self._file, event.start_mark.line + 1)

    def _count(self, place: Place, values: int, characters: int, depth: int) -> None:
        self._values += values
        self._characters += characters
        self._deepest = max(self._deepest, depth)
        if depth > self._depth_max:
            raise FileRefused(place, f"nested deeper than {self._depth_max} levels")
        if self._values > VALUES_MAX or self._characters > CHARACTERS_MAX:
            limits = f"{VALUES_MAX} values or {CHARACTERS_MAX} characters"
            raise FileRefused(place, f"more than {limits}, counting what aliases stand for")

    def _value(self, event: Any, depth: int) -> Any:
        place = self._place(event)
        if isinstance(event, yaml.AliasEvent):
            if event.anchor not in self._anchors:
                raise FileRefused(place, "an alias without an anchor; write a * in quotes")
            self._aliases += 1
            if self._is_template and self._aliases > TEMPLATE_ALIASES_MAX:
                raise FileRefused(place, f"more than {TEMPLATE_ALIASES_MAX} aliases")
            value, values, characters, height = self._anchors[event.anchor]
            self._count(place, values, characters, depth + height)
            return value
        has_tag = event.tag and not event.tag.startswith("tag:yaml.org,2002:")
        if has_tag and not self._is_template:
            raise FileRefused(place, "a tag is not understood; write a leading ! in quotes")
        values, characters, deepest = self._values, self._characters, self._deepest
        self._deepest = 0
        self._count(place, 1, len(getattr(event, "value", "")), depth)
        if isinstance(event, yaml.ScalarEvent):
            is_null = not event.style and event.value in _NULLS
            value = None if is_null else _paired(event.value, place)
            if self._is_template and value is not None and not (event.style or event.tag):
                value = Unquoted(value)
        elif isinstance(event, yaml.MappingStartEvent):
            value = self._members(place, depth + 1)
        else:
            value = self._items(place, depth + 1)
        if has_tag:
            value = _function(event.tag.lstrip("!"), value, place)
        if event.anchor:
            sizes = self._values - values, self._characters - characters, self._deepest - depth
            self._anchors[event.anchor] = (value, *sizes)
        self._deepest = max(deepest, self._deepest)
        return value

    def _items(self, place: Place, depth: int) -> Items:
        items = Items(place)
        while not isinstance(event := next(self._events), yaml.SequenceEndEvent):
            items.places[len(items)] = self._place(event)
            items.append(self._value(event, depth))
        return items

    def _members(self, place: Place, depth: int) -> Members:
        members, merges = Members(place), False
        while not isinstance(event := next(self._events), yaml.MappingEndEvent):
            key, at = self._value(event, depth), self._place(event)
            if not isinstance(key, str):
                raise FileRefused(at, "a name is expected before the colon")
            is_merge = key == _MERGE and not getattr(event, "style", None)
            merges_again = is_merge and merges and self._is_template
            if key in members and not merges_again:
                self._repeats.append((at, f"{key} is in line {members.places[key].line} already"))
            value = self._value(next(self._events), depth)
            if merges_again:  # The parsers of SAM and Serverless merge both.
                value = [*_listed(value), *_listed(members[key])]
            members.put(key, value, at)
            merges |= is_merge
        if not merges:
            return members
        merged = members.pop(_MERGE, [])
        merged_at = members.places.pop(_MERGE, place)
        for other in _listed(merged):
            if not isinstance(other, Members):
                raise FileRefused(merged_at, f"{_MERGE} takes mappings")
            for key in [each for each in other if each not in members]:
                members.put(key, other[key], other.places[key])
        return members
