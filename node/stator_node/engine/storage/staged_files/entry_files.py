"""Entry files, version 1: sorted entries on their way to or from an encrypted directory.

Where two directories have different secrets for a table, a table file of one is of no use to the
other, and a plain one must not lie on the disk of either. An entry file has a key of its own, which
is only ever in memory and on the wire. The receiver makes a table file of it.

    file    version u8 | blocks ...
    block   length u32 | AES-256-GCM of the content, with the block's number as the nonce
    content count u32 | the length of each key and value, u32 | key, value, key, value, ...
"""

from __future__ import annotations

import struct
from itertools import accumulate, chain, pairwise
from typing import IO, TYPE_CHECKING, Final

from stator_node.engine.storage.staged_files.staging import Place, TableFile
from stator_node.engine.storage.worker.range_walks import Entries, Step, Steps
from stator_node.interfaces import Family, StorageFailed

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

VERSION: Final = b"\x01"
KEY_BYTES: Final = 32
_NONCE_BYTES: Final = 12
_NUMBER: Final = struct.Struct(">I")


def _cipher(key: bytes) -> AESGCM:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM  # Few pools need its memory.

    return AESGCM(key)


class EntryFileWriter:
    """A `staging.TableWriter`. `key` must be used for no other file."""

    def __init__(self, place: Place, name: str, family: Family, key: bytes) -> None:
        self._place, self._name, self._family = place, name, family
        self._cipher = _cipher(key)
        self._keys: tuple[bytes, bytes] | None = None  # the first and the last
        self._blocks = self._size = 0

    def add(self, entries: Entries) -> None:
        if not entries:
            return
        parts = [*chain.from_iterable(entries)]
        lengths = struct.pack(f">{len(parts) + 1}I", len(entries), *map(len, parts))
        nonce = self._blocks.to_bytes(_NONCE_BYTES, "big")
        block = self._cipher.encrypt(nonce, b"".join([lengths, *parts]), None)
        head = (b"" if self._blocks else VERSION) + _NUMBER.pack(len(block))
        try:
            with self._place.open(self._name, "ab" if self._blocks else "wb") as file:
                self._size += file.write(head) + file.write(block)
        except OSError as error:
            raise StorageFailed(str(error)) from error
        self._blocks += 1
        self._keys = (self._keys or entries[0])[0], entries[-1][0]

    def finish(self) -> TableFile | None:
        return self._keys and TableFile(self._name, self._family, *self._keys, self._size)


def table_file_of(place: Place, entry_file: TableFile, key: bytes, name: str) -> Steps[TableFile]:
    """Return a portion that writes the table file `name`. Raises StorageFailed."""
    writer, cipher, number = place.table_writer(name, entry_file.family), _cipher(key), 0
    try:
        with place.open(entry_file.name, "rb") as file:
            if file.read(1) != VERSION:
                raise StorageFailed("an entry file is of an unknown version")
            while entries := _next_block(file, cipher, number):
                writer.add(entries)
                number += 1
                yield Step(len(entries))
    except OSError as error:
        raise StorageFailed(str(error)) from error
    made = writer.finish()
    if made is None or made.last_key != entry_file.last_key:
        raise StorageFailed("an entry file has lost its end")
    return made


def _next_block(file: IO[bytes], cipher: AESGCM, number: int) -> Entries:
    from cryptography.exceptions import InvalidTag

    if not (head := file.read(_NUMBER.size)):
        return []
    try:
        block = file.read(int.from_bytes(head, "big"))
        content = cipher.decrypt(number.to_bytes(_NONCE_BYTES, "big"), block, None)
    except InvalidTag:
        raise StorageFailed(f"block {number} of an entry file is damaged") from None
    count = 2 * _NUMBER.unpack_from(content)[0]
    lengths = struct.unpack_from(f">{count}I", content, _NUMBER.size)
    edges = accumulate(lengths, initial=_NUMBER.size * (count + 1))
    parts = [content[start:end] for start, end in pairwise(edges)]
    return [*zip(parts[::2], parts[1::2], strict=True)]
