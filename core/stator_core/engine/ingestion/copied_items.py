"""Packs items of another Region's replica into a run, with their timestamps and Regions.

A piece whose slice is named `NAME` has them in zstd: an object of `formats/object_format.py` with
that name, whose entries are stored keys and stored items. Regions of two versions exchange these.
Golden bytes in tests/core/engine/ingestion/test_copied_items.py pin the layout: DO NOT CHANGE IT.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator
from typing import Final

import zstandard

from stator_core.model.formats import item_format, object_format
from stator_core.model.formats.object_format import Entry, NotRestorable
from stator_core.model.keys.key_format import IDENTIFIER_BYTES
from stator_core.model.sizes import ITEM_BATCH_BYTES_MAX

NAME: Final = "copied items"
UNPACKED_BYTES_MAX: Final = ITEM_BATCH_BYTES_MAX


def pack(entries: Iterable[Entry]) -> bytes:
    return zstandard.ZstdCompressor(1).compress(object_format.encode(NAME, None, entries))


def entries_of(packed: bytes, start: bytes, end: bytes, count: int) -> Iterator[list[Entry]]:
    """Yield the items with the keys [start, end) of this Region's table, `count` at a time.

    Raises NotRestorable and Damaged.
    """
    stored = object_format.read(NAME, _unpacked(packed))[1]
    while entries := item_format.moved(itertools.islice(stored, count), start[:IDENTIFIER_BYTES]):
        yield [each for each in entries if start <= each[0] < end]


def _unpacked(packed: bytes) -> bytes:
    try:
        if 0 <= zstandard.frame_content_size(packed) <= UNPACKED_BYTES_MAX:
            return zstandard.decompress(packed)
    except zstandard.ZstdError:
        pass
    raise NotRestorable(f"{NAME} must be zstd of at most {UNPACKED_BYTES_MAX} bytes")
