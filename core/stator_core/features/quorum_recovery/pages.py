"""A page of a source's items, as a storage node sends it.

head length u32 | head, JSON | batches (`ingestion/item_batches.py`)
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import accumulate, pairwise
from typing import Final

import orjson

_LENGTH_BYTES: Final = 4


@dataclass(slots=True)
class Page:
    """The items up to the stored key `end`, in order, without those in the ranges `unread`.

    `deleted` are keys that the replica's log deletes. That holds in an unread range too.
    """

    end: bytes
    batches: list[bytes] = field(default_factory=list)
    unread: list[tuple[bytes, bytes]] = field(default_factory=list)
    deleted: list[bytes] = field(default_factory=list)


def encode(page: Page) -> bytes:
    unread = [[start.hex(), end.hex()] for start, end in page.unread]
    deleted = [key.hex() for key in page.deleted] if unread else []
    head = orjson.dumps([page.end.hex(), unread, deleted, [len(each) for each in page.batches]])
    return b"".join((len(head).to_bytes(_LENGTH_BYTES, "big"), head, *page.batches))


def decode(body: bytes) -> Page:
    head_end = _LENGTH_BYTES + int.from_bytes(body[:_LENGTH_BYTES], "big")
    end, unread, deleted, lengths = orjson.loads(body[_LENGTH_BYTES:head_end])
    return Page(
        bytes.fromhex(end),
        [body[low:high] for low, high in pairwise(accumulate(lengths, initial=head_end))],
        [(bytes.fromhex(low), bytes.fromhex(high)) for low, high in unread],
        [bytes.fromhex(key) for key in deleted],
    )
