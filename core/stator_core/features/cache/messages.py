"""What cache nodes and storage nodes say to each other: a line of JSON, then changes.

    CACHE_WATCH   `Watch` -> `News`
    CACHE_TELL    a `Member` and changes -> nothing, once the other nodes of its cache have them

    a change      length of the key u16 | the stored key | digest of the item's JSON, 8 bytes

The changes of a session are one sequence of bytes, and positions count them. Readers raise
ValueError, KeyError or TypeError for what is no message.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

import orjson
from xxhash import xxh3_64_digest

from stator_core.features.cache.leases import Grant
from stator_core.features.cache.rules import CacheNode
from stator_core.model.formats.item_format import HEADER_BYTES

DIGEST_BYTES: Final = 8
NO_DIGEST: Final = bytes(DIGEST_BYTES)  # Whatever is kept of the item is outdated.


class Member(NamedTuple):
    """A node of the cache of this name."""

    cache: str
    node: CacheNode


class Watch(NamedTuple):
    """A cache node's request for changes.

    With `partitions` it asks for their leases. Without, it is held until there is news.
    """

    member: Member
    session: str
    position: int  # The changes before it have been taken.
    partitions: Sequence[int] = ()
    is_leaving: bool = False


class News(NamedTuple):
    session: str
    position: int  # of the first of `changes`
    changes: bytes
    granted: Sequence[Grant]
    revoked: Sequence[Grant]
    nodes: Sequence[CacheNode]  # of the same cache


def digest_of(payload: bytes) -> bytes:
    """Return the digest of an item's JSON, which is empty if there is no item."""
    return xxh3_64_digest(payload)


def stored_digest(stored: bytes | None) -> bytes:
    return xxh3_64_digest(stored[HEADER_BYTES:] if stored else b"")


def change(key: bytes, digest: bytes) -> bytes:
    return len(key).to_bytes(2, "big") + key + digest


def changes_in(data: bytes, at: int = 0) -> Iterator[tuple[bytes, bytes]]:
    """Yield the changed keys in a message, each with its item's digest."""
    while at < len(data):
        key_end = at + 2 + (data[at] << 8 | data[at + 1])
        yield data[at + 2 : key_end], data[key_end : key_end + DIGEST_BYTES]
        at = key_end + DIGEST_BYTES


def watch_bytes(watch: Watch) -> bytes:
    return _joined(watch._asdict())


def watch_of(body: bytes) -> Watch:
    said, _ = _parts(body)
    members = said["session"], said["position"], said["partitions"], said["is_leaving"]
    return Watch(_member_of(said["member"]), *members)


def news_bytes(news: News) -> bytes:
    said = news._asdict()
    for name in ("granted", "revoked"):
        said[name] = [_grant_row(each) for each in said[name]]
    return _joined(said, said.pop("changes"))


def _grant_row(grant: Grant) -> list[int | str]:
    """Return a grant as JSON. The end is sent less one: it may need 65 bits, and JSON has 64."""
    rests = [grant.start_rest.hex(), grant.end_rest.hex()]
    return [*grant[:4], grant.end - 1, *(rests if any(rests) else ())]


def _grant_of(row: list[Any]) -> Grant:
    return Grant._make([*row[:4], row[4] + 1, *map(bytes.fromhex, row[5:] or ("", ""))])


def news_of(body: bytes) -> News:
    said, changes = _parts(body)
    granted, revoked = ([*map(_grant_of, said[name])] for name in ("granted", "revoked"))
    nodes = [CacheNode(*each) for each in said["nodes"]]
    return News(said["session"], said["position"], changes, granted, revoked, nodes)


def tell_bytes(member: Member, keys: Sequence[bytes]) -> bytes:
    return _joined({"member": member}, b"".join(change(key, NO_DIGEST) for key in keys))


def tell_of(body: bytes) -> tuple[Member, bytes]:
    said, changes = _parts(body)
    return _member_of(said["member"]), changes


def _member_of(said: list[Any]) -> Member:
    return Member(said[0], CacheNode(*said[1]))


def _joined(said: dict[str, Any], changes: bytes = b"") -> bytes:
    return orjson.dumps(said, default=list) + b"\n" + changes


def _parts(body: bytes) -> tuple[dict[str, Any], bytes]:
    line, _, changes = body.partition(b"\n")
    return orjson.loads(line), changes
