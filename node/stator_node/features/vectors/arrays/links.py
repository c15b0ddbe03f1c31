"""The links of a graph without its vectors: what is saved of it. Version 1.

    checksum u64 | version u32 | width u32 | nodes u64 | lost u64
    fingerprints u64 each | levels i32 each | neighbours i32 each

All is little-endian, and the checksum is xxh3_64 of what follows it. A node of L levels has L + 1
rows of `width` neighbours: two for its lowest level, then one for each other. -1 ends a level's.
A node is known by its fingerprint, so the file has no key and no vector.
"""

from __future__ import annotations

from dataclasses import dataclass
from struct import Struct
from typing import Final

import numpy as np
from numpy.typing import NDArray
from xxhash import xxh3_64_digest

VERSION: Final = 1
WIDTH: Final = 16  # HNSW's M
LEVELS_MAX: Final = 8
_HEADER: Final = Struct("<IIQQ")
_CHECKSUM_BYTES: Final = 8


class LinksDamaged(ValueError):
    """These bytes are not what `encode` wrote."""


@dataclass(frozen=True, slots=True)
class Links:
    """A graph's links.

    `lost` counts the nodes that were cut out since the graph was built, with their links.
    """

    fingerprints: NDArray[np.uint64]
    levels: NDArray[np.int32]
    neighbours: NDArray[np.int32]  # rows of WIDTH
    lost: int = 0

    def only(self, kept: NDArray[np.bool_]) -> Links:
        """Return the links without the nodes that are not `kept`."""
        if kept.all():
            return self
        numbers = np.where(kept, kept.cumsum() - 1, -1).astype(np.int32)
        numbers = np.append(numbers, np.int32(-1))  # This maps -1 to itself.
        levels = self.levels[kept]
        neighbours = numbers[self.neighbours[kept.repeat(self.levels + 1)]]
        firsts = (levels + 1).cumsum() - (levels + 1)
        lowest = np.hstack([neighbours[firsts], neighbours[firsts + 1]])
        neighbours = _without_gaps(neighbours)
        neighbours[firsts], neighbours[firsts + 1] = np.hsplit(_without_gaps(lowest), 2)
        lost = self.lost + len(kept) - len(levels)
        return Links(self.fingerprints[kept], levels, neighbours, lost)


def encode(links: Links) -> bytes:
    header = _HEADER.pack(VERSION, WIDTH, len(links.levels), links.lost)
    arrays = (links.fingerprints, "<u8"), (links.levels, "<i4"), (links.neighbours, "<i4")
    body = b"".join([header, *(each.astype(kind).data for each, kind in arrays)])
    return b"".join([xxh3_64_digest(body), body])


def decode(data: bytes) -> Links:
    """Decode and check saved links, because FAISS would follow a wrong one out of its memory.

    Raises LinksDamaged.
    """
    body = memoryview(data)[_CHECKSUM_BYTES:]
    if len(body) < _HEADER.size or xxh3_64_digest(body) != data[:_CHECKSUM_BYTES]:
        raise LinksDamaged("the checksum does not match")
    version, width, nodes, lost = _HEADER.unpack_from(body)
    if (version, width) != (VERSION, WIDTH):
        raise LinksDamaged(f"version {version} and width {width} cannot be read")
    try:
        fingerprints = np.frombuffer(body, "<u8", nodes, _HEADER.size)
        levels = np.frombuffer(body, "<i4", nodes, _HEADER.size + 8 * nodes)
        neighbours = np.frombuffer(body, "<i4", -1, _HEADER.size + 12 * nodes).reshape(-1, WIDTH)
    except (ValueError, OverflowError) as error:
        raise LinksDamaged(str(error)) from None
    if not _is_graph(levels, neighbours):
        raise LinksDamaged("its links do not fit its nodes")
    return Links(fingerprints, levels, neighbours, lost)


def _is_graph(levels: NDArray[np.int32], neighbours: NDArray[np.int32]) -> bool:
    """Return whether each link leads to a node that has the link's level."""
    if not len(levels) or levels.min() < 1 or levels.max() > LEVELS_MAX:
        return False
    rows = levels + 1
    if len(neighbours) != rows.sum() or neighbours.min() < -1 or neighbours.max() >= len(levels):
        return False
    needed = np.arange(len(neighbours)) - (rows.cumsum() - rows).repeat(rows)
    reached = np.append(levels, np.int32(LEVELS_MAX))[neighbours]
    return bool((reached >= needed[:, None]).all())


def _without_gaps(rows: NDArray[np.int32]) -> NDArray[np.int32]:
    return np.take_along_axis(rows, (rows < 0).argsort(axis=1, kind="stable"), axis=1)
