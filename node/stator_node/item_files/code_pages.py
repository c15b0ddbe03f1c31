"""Decodes a file that is not Unicode. Nothing in such a file names its code page, so it asks."""

from __future__ import annotations

import codecs
import re
from typing import Final

from stator_node.item_files.json_text import WrongText
from stator_node.item_files.questions import Dialogue, Question
from stator_node.item_files.unpacking import decoded_whole
from stator_node.item_files.values import quoted

_ONE_BYTE: Final = {
    "cp1252": "Western European (Windows-1252)",
    "cp1250": "Central European (Windows-1250)",
    "cp1251": "Cyrillic (Windows-1251)",
    "cp1253": "Greek (Windows-1253)",
    "cp1254": "Turkish (Windows-1254)",
    "cp1255": "Hebrew (Windows-1255)",
    "cp1256": "Arabic (Windows-1256)",
    "cp1257": "Baltic (Windows-1257)",
    "cp874": "Thai (Windows-874)",
    "mac_roman": "Western European (Mac)",
    "cp850": "Western European (DOS)",
}
_SEVERAL_BYTES: Final = {
    "cp932": "Japanese (Shift JIS)",
    "gb18030": "Simplified Chinese (GB 18030)",
    "cp950": "Traditional Chinese (Big5)",
    "cp949": "Korean (Windows-949)",
}
_NOT_UTF_8: Final = re.compile(r"[\udc80-\udcff]")
_REST_OF_LINE: Final = re.compile(r"[^\x00-\x7f][^\r\n]*")  # from its first sign beyond ASCII
_SAMPLE_CHARACTERS: Final = 20  # on either side of the first byte that is not UTF-8


def text_of(content: bytes, dialogue: Dialogue) -> str:
    """Decode a file, asking for its code page if it is not UTF-8.

    Raises WrongText or Unreadable.
    """
    text = decoded_whole(content)
    if text.isascii() or (first := _NOT_UTF_8.search(text)) is None:
        return text
    line = _line_at(text, first.start())
    cause = f"The byte 0x{ord(first[0]) & 0xFF:02X} is not UTF-8"
    pages = _ONE_BYTE | _SEVERAL_BYTES
    if content.startswith(codecs.BOM_UTF8):
        cause, pages = f"{cause}, though the file is marked as UTF-8", {}
    elif (other := _first_utf_8(text)) is not None:
        # In the code pages of East Asia, a short line can look like UTF-8 by chance.
        cause = f"{cause}, but line {_line_at(text, other)} is. Two files may have been joined"
        pages = _SEVERAL_BYTES
    sample = _sample(text, first.start())
    options = {
        name: f"{label}: {quoted(codecs.getincrementaldecoder(name)('replace').decode(sample))}"
        for name, label in pages.items()
        if _can_decode(content, name)
    }
    if not options:
        raise WrongText(line, f"{cause}. Save the whole file as UTF-8.")
    cause = f"{cause}. Save the file as UTF-8, or choose the encoding in which this looks right."
    return content.decode(dialogue.ask(Question("encoding", line, cause, options)))


def _sample(text: str, at: int) -> bytes:
    """Return the bytes around a place, within its line."""
    before = re.split(r"[\r\n]", text[max(0, at - _SAMPLE_CHARACTERS) : at])[-1]
    after = re.split(r"[\r\n]", text[at : at + _SAMPLE_CHARACTERS])[0]
    return (before + after).encode(errors="surrogateescape")


def _first_utf_8(text: str) -> int | None:
    """Return where the first line is that has characters beyond ASCII, all of them in UTF-8."""
    lines = _REST_OF_LINE.finditer(text)
    return next((each.start() for each in lines if not _NOT_UTF_8.search(each[0])), None)


def _can_decode(content: bytes, page: str) -> bool:
    try:
        content.decode(page)
    except UnicodeDecodeError:
        return False
    return True


def _line_at(text: str, at: int) -> int:
    return text.count("\n", 0, at) + text.count("\r", 0, at) - text.count("\r\n", 0, at) + 1
