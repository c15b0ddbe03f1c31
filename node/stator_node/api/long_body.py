"""A request body of megabytes, which is hashed and counted piece by piece as it arrives.

Doing both at its end would hold the event loop for longer than parsing it does.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Final

LONG_BODY_BYTES: Final = 512 * 1024
_UNMARKED: Final = bytes(set(range(256)) - set(b'{[,"'))


class LongBody(bytearray):
    """A body that must grow only by `add`. `marks` counts `{`, `[` and `,`, also inside strings."""

    def __init__(self, beginning: bytes | bytearray) -> None:
        super().__init__()
        self.digest = sha256()
        self.marks = self.quotes = 0
        self.add(beginning)

    def add(self, piece: bytes | bytearray) -> None:
        self.extend(piece)
        self.digest.update(piece)
        marked = piece.translate(None, _UNMARKED)
        quotes = marked.count(b'"')
        self.quotes += quotes
        self.marks += len(marked) - quotes
