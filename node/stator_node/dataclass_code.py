"""Keeps the compiled methods of dataclasses between starts, as `__pycache__` does for modules.

`dataclasses` writes each class' methods as text, and compiles that text at every import. That is a
quarter of a server's start. `keep` gives that module an `exec` which looks the text up first.

An entry is found by its whole text, so it cannot be out of date. The file lies among this package's
bytecode, under the name of this Python's version, and is written only where bytecode would be. If
it is missing or damaged, or a later Python compiles in another way, a start merely takes longer.
"""

from __future__ import annotations

import contextlib
import dataclasses
import marshal
import os
import sys
import zlib
from functools import cached_property
from importlib.util import MAGIC_NUMBER, cache_from_source
from typing import Any, Final

ENTRIES_MAX: Final = 10_000  # Beyond it, those that this process has not used are dropped.


class CodeCache:
    """The file has Python's magic number, a checksum, and marshalled code by its text."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._used: dict[str, bytes] = {}

    def execute(self, text: str, *namespaces: Any) -> None:
        """Does what `exec` does."""
        if (packed := self._stored.get(text)) is None:
            packed = marshal.dumps(compile(text, "<string>", "exec", dont_inherit=True))
        self._used[text] = packed
        exec(marshal.loads(packed), *namespaces)

    def save(self) -> None:
        """Writes the file if something was compiled. Processes may do so at the same time."""
        if not self._used or self._used.keys() <= self._stored.keys():
            return
        both = self._stored | self._used
        body = marshal.dumps(both if len(both) <= ENTRIES_MAX else self._used)
        unfinished = f"{self._path}.{os.getpid()}"
        try:
            with open(unfinished, "wb") as file:
                file.write(_head_of(body) + body)
            os.replace(unfinished, self._path)
        except OSError:
            with contextlib.suppress(OSError):
                os.unlink(unfinished)

    @cached_property
    def _stored(self) -> dict[str, bytes]:
        with contextlib.suppress(OSError), open(self._path, "rb") as file:
            head, body = file.read(len(_head_of(b""))), file.read()
            if head == _head_of(body):
                return dict(marshal.loads(body))
        return {}


def _head_of(body: bytes) -> bytes:
    return MAGIC_NUMBER + zlib.crc32(body).to_bytes(4)


def keep() -> None:
    """Call it before the imports of a start."""
    path = cache_from_source(__file__).removesuffix(".pyc") + ".methods"
    vars(dataclasses).setdefault("exec", CodeCache(path).execute)


def save() -> None:
    """Call it after them. It leaves `dataclasses` as it was before `keep`."""
    execute = vars(dataclasses).pop("exec", None)
    if execute is not None and not sys.dont_write_bytecode:
        execute.__self__.save()
