"""Names the partition keys of global indexes that a write has changed, in its leader's answer.

A gateway takes the names off again, and makes Queries of those keys wait for the index
(`routing/index_waits.py` in the node). A name is a prefix of stored keys: an index's identifier
and a hash, or the identifier alone for any key of that index. So it holds no attribute.

    answer   "@" | names in hexadecimal, with commas between them | newline | the answer itself

An answer that names no key is left as it is.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from stator_core.model.feeds.indexes import IndexChange
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, PREFIX_BYTES
from stator_core.model.tables.table import Index, Table

MARK: Final = b"@"


def changed_keys(changes: Iterable[IndexChange]) -> list[bytes]:
    """Return the names of the keys that have lost or gained an entry."""
    return [
        key[:PREFIX_BYTES]
        for change in changes
        if _is_queried_from_feed(change.index)
        for key in (change.removed_key, change.put_key)
        if key is not None
    ]


def any_keys(table: Table) -> list[bytes]:
    """Return the names for a write whose changes are not known, such as an earlier attempt."""
    indexes = filter(_is_queried_from_feed, table.global_indexes)
    return [index.identifier.to_bytes(IDENTIFIER_BYTES, "big") for index in indexes]


def _is_queried_from_feed(index: Index) -> bool:
    return index.is_global and index.vector is None


def to_text(names: Iterable[bytes]) -> str:
    return ",".join(map(bytes.hex, dict.fromkeys(names)))


def from_text(text: str) -> list[bytes]:
    return list(map(bytes.fromhex, text.split(","))) if text else []


def attach(names: Collection[bytes], answer: bytes) -> bytes:
    return b"%b%b\n%b" % (MARK, to_text(names).encode(), answer) if names else answer


def detach(answer: bytes) -> tuple[list[bytes], bytes]:
    """Return the names in a leader's answer, and the answer without them."""
    if not answer.startswith(MARK):
        return [], answer
    text, _, rest = answer.partition(b"\n")
    return from_text(text[len(MARK) :].decode()), rest
