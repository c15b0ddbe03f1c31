"""Turns the bytes of a file that a person has given into text. Every such file passes here.

A byte order mark names the encoding, UTF-8 or UTF-16. A file without one is UTF-8, unless the
person names another encoding. None is ever guessed, and no byte is replaced.
"""

from __future__ import annotations

import codecs
import re
from typing import Final

_MARKS: Final = {
    codecs.BOM_UTF8: "utf-8-sig",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
}
_LINE_END: Final = re.compile(r"\r\n?|\n")


class NotText(ValueError):
    """The message has the line and the cause, and nothing of the content but one byte."""

    def __init__(self, line: int, cause: str) -> None:
        super().__init__(f"line {line}: {cause}")
        self.line, self.cause = line, cause


def encoding_of(head: bytes, named: str = "utf-8") -> str:
    """Return the codec for a file that begins with `head`."""
    return next((codec for mark, codec in _MARKS.items() if head.startswith(mark)), named)


def decoded(content: bytes, named: str = "utf-8") -> str:
    """Return a file's text as it is written. Raises NotText."""
    encoding = encoding_of(content, named)
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        before = error.object[: error.start].decode(encoding, "replace")
        byte, name = error.object[error.start], encoding.removesuffix("-sig").upper()
        cause = f"the byte 0x{byte:02X} is not {name}; save the file as UTF-8"
        raise NotText(len(_LINE_END.findall(before)) + 1, cause) from None
    check_beginning(text)
    return text


def text_of(content: bytes) -> str:
    """Return the text of a file of settings, with a line feed for each line end. Raises NotText."""
    return _LINE_END.sub("\n", decoded(content))


def check_beginning(text: str) -> None:
    """Raise NotText for UTF-16 without its mark and for UTF-32, which decode without an error."""
    if "\0" in text[:2]:
        raise NotText(1, "the file begins with a zero byte; save it as UTF-8")
