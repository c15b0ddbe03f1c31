"""The types that all import formats share: a row is an item, or the reason why it is invalid."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple, Protocol

from stator_core.model.sizes import ITEM_TOKENS_MAX, STORED_ITEM_BYTES_MAX

# Whatever a table can hold, and so an export, can be read again.
ROW_CHARACTERS_MAX: Final = STORED_ITEM_BYTES_MAX
ROW_TOKENS_MAX: Final = ITEM_TOKENS_MAX
TOO_MANY_VALUES: Final = "The row has more values than an item can hold"
ITEM_TWICE: Final = "The row has Item twice. Give each item a row of its own"
CUT_OFF: Final = "Unexpected end of item"
TOO_LONG: Final = "Item size has exceeded the maximum allowed size"
# What a message advises about an import's request. A file that a person chooses comes without one.
_ABOUT_THE_REQUEST: Final = re.compile(
    r"(?: and Delimiter)?(?:, or|[.;] [Ii]f it is [a-z ]+,) give a HeaderList"
    r"|: set InputCompressionType to \w+|, which InputCompressionType says it is"
)


class Row(NamedTuple):
    """One row, which begins in `line`, counted from 1. Its item's values are not checked yet."""

    line: int
    item: dict[str, Any] | None
    fault: str = ""
    ends_file: bool = False


class WrongRow(Exception):
    """The next row can be read."""


class Unreadable(Exception):
    """A fault after which nothing more of the file can be read."""


class Format(Protocol):
    """Reads one file."""

    @property
    def line(self) -> int:
        """Where the row that is being read begins."""

    def feed(self, text: str, is_last: bool) -> Iterator[Row]:
        """Yield the rows that this piece ends. Raises Unreadable.

        The last piece ends with a line end.
        """


class RowText:
    """Gathers the text of a row, and drops it when it gets too long."""

    def __init__(self) -> None:
        self._parts: list[str] = []
        self._length = 0

    def add(self, text: str) -> None:
        self._length += len(text)
        if self._length > ROW_CHARACTERS_MAX:
            self._parts.clear()
        else:
            self._parts.append(text)

    def take(self, end: str = "") -> str:
        """Return all text since the last call, followed by `end`. Raises WrongRow."""
        if not self._length and len(end) <= ROW_CHARACTERS_MAX and end.isascii():
            return end
        self.add(end)
        text, length = "".join(self._parts), self._length
        self._parts, self._length = [], 0
        if length > ROW_CHARACTERS_MAX:
            raise WrongRow(TOO_LONG)
        check_encoding(text)
        return text


def check_encoding(text: str) -> None:
    """Raise WrongRow for bytes that were not UTF-8. Nothing says which code page they are in."""
    try:
        if not text.isascii():
            text.encode()
    except UnicodeEncodeError as error:
        raise WrongRow(
            f"The byte 0x{ord(text[error.start]) & 0xFF:02X} is not UTF-8. The file may be in an "
            "old code page such as Windows-1252: save it as UTF-8"
        ) from None


def check_only_item(members: Iterable[str]) -> None:
    """Raise WrongRow for a member beside `Item`: its value would be lost."""
    if (other := next((name for name in members if name != "Item"), None)) is not None:
        raise WrongRow(f"{shown(other)} stands next to Item. Move it into the item, or remove it")


def shown(text: str) -> str:
    """Return the beginning of a file's text, for a message."""
    return repr(text[:80]) + ("..." if len(text) > 80 else "")


def as_sentence(cause: str) -> str:
    return cause[:1].upper() + cause[1:]


def without_request(cause: object) -> str:
    """Return a parser's message as a sentence, without its advice about an import's request."""
    return _ABOUT_THE_REQUEST.sub("", str(cause)) + "."
