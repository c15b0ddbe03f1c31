"""Converts a long answer from JSON to protobuf in steps, so that others are served in between.

Parsing a page of small values at once would hold the event loop for tens of milliseconds. So only
values of a few kilobytes are parsed, and each is written and freed before the next. A longer object
or array is entered instead. The JSON is the gateway's own, and is not checked.
"""

from __future__ import annotations

import json
import re
from collections.abc import Generator
from typing import Any, Final

from stator_node.api.grpc.writers import Writer

VALUE_CHARACTERS_MAX: Final = 8 * 1024
STEP_CHARACTERS: Final = 16 * 1024

_PARSE: Final = json.JSONDecoder().raw_decode  # orjson does not say where a value ends.
_SEPARATORS: Final = re.compile(r"[\s,:]*")
_TOO_LONG: Final = object()


class LongAnswer:
    """`serialized` is there when the `steps` have ended."""

    def __init__(self, answer: bytes, writer: Writer) -> None:
        self.serialized = b""
        self._text = answer.decode()
        self._writer = writer
        self._at = 0
        self._parsed = 0  # characters in this step, including those that were tried in vain

    def steps(self) -> Generator[None]:
        """Yield before each step."""
        yield None
        self._next_character()
        self.serialized = yield from self._enter(self._writer)

    def _enter(self, writer: Writer) -> Generator[None, None, bytes]:
        """Write the object or array that begins here."""
        has_names = self._text[self._at] == "{"
        self._at += 1
        entries = []
        while self._next_character() not in "]}":
            name = self._value() if has_names else ""
            inner, value = writer.inner(name), self._value()
            if self._parsed >= STEP_CHARACTERS:
                self._parsed = 0
                yield None
            if value is _TOO_LONG:
                written = yield from self._enter(inner)
                entries.append(writer.entry(name, written))
            elif value is not None:
                entries.append(writer.entry(name, inner.write(value)))
        self._at += 1
        return writer.close(b"".join(entries))

    def _next_character(self) -> str:
        separators = _SEPARATORS.match(self._text, self._at)
        assert separators is not None
        self._at = separators.end()
        return self._text[self._at]

    def _value(self) -> Any:
        """Parse the next value and move past it, unless it is too long."""
        if self._next_character() in "[{":
            try:
                value, length = _PARSE(self._text[self._at : self._at + VALUE_CHARACTERS_MAX])
            except json.JSONDecodeError:
                self._parsed += VALUE_CHARACTERS_MAX
                return _TOO_LONG
        else:
            value, end = _PARSE(self._text, self._at)
            length = end - self._at
        self._at += length
        self._parsed += length
        return value
