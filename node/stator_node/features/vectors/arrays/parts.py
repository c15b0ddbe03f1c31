"""Some rows of an index as arrays, with or without a graph, and the search over several parts.

A write makes its old row dead and adds one in a new part. `merging.py` keeps the parts few.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from stator_core.features.vectors.condition import ANY_ENTRY, Condition
from stator_core.model.tables.table import VectorDefinition
from stator_core.model.values.vector import ELEMENT_BYTES
from stator_node.features.vectors.arrays.filters import meeting
from stator_node.features.vectors.arrays.graph import HAS_FAISS, Graph
from stator_node.features.vectors.arrays.scores import (
    Numbers,
    Vectors,
    nearest,
    scores_of,
    unpacked,
)
from stator_node.features.vectors.rows import FINGERPRINT, KEY, PLACE, Row, key_digest

# So many vectors, or so many bytes of them, are searched exactly.
EXACT_ROWS: Final = 1_000
EXACT_BYTES: Final = 4 << 20
SEARCH_BREADTH: Final = 96  # HNSW's efSearch, where all rows are selected
ROWS_PER_BREADTH: Final = 4  # scoring so many takes as long as one more of breadth
ROW_OVERHEAD_BYTES: Final = 160  # its key, and its place in the arrays that find it
LINK_BYTES: Final = 150  # of a row in a graph

Mask = NDArray[np.bool_]


class Candidate(NamedTuple):
    key: bytes
    fingerprint: int
    score: float


class Wanted(NamedTuple):
    """What a search asks for. `places` limits it to the hashes [start, end)."""

    vector: bytes
    top_k: int
    condition: Condition = ANY_ENTRY
    places: tuple[int, int] | None = None


@dataclass(frozen=True, slots=True, eq=False)
class Part:
    """Some rows as arrays.

    The versions of a part differ only in `alive`, and share the object `keys`.
    """

    keys: NDArray[np.object_]
    facts: NDArray[np.uint64]
    vectors: Vectors
    graph: Graph | None
    alive: Mask
    alive_count: int
    # The rows that were alive at first, in the order of their keys' digests, and those digests.
    by_key: Numbers
    key_digests: NDArray[np.uint64]

    @staticmethod
    def of(
        keys: NDArray[np.object_],
        facts: NDArray[np.uint64],
        vectors: Vectors,
        graph: Graph | None = None,
        alive: Mask | None = None,
    ) -> Part:
        alive = np.ones(len(keys), bool) if alive is None else alive
        rows = alive.nonzero()[0]
        by_key = rows[facts[rows, KEY].argsort()]
        return Part(keys, facts, vectors, graph, alive, len(rows), by_key, facts[by_key, KEY])

    def __len__(self) -> int:
        return len(self.keys)

    @property
    def size_bytes(self) -> int:
        """The bytes of the rows that are alive. The others go soon, or are a split's other half."""
        overhead = ROW_OVERHEAD_BYTES + (0 if self.graph is None else LINK_BYTES)
        return int(self.alive_count * (self.vectors.strides[0] + self.facts.strides[0] + overhead))

    def having(self, alive: Mask) -> Part:
        return replace(self, alive=alive, alive_count=int(np.count_nonzero(alive)))

    def within(self, start: int, end: int) -> Part:
        """Return the part with the rows outside the hashes [start, end) marked as dead."""
        places = self.facts[:, PLACE]
        return self.having(self.alive & (places >= start) & (places <= end - 1))


def exact_rows(definition: VectorDefinition) -> int:
    if not HAS_FAISS:
        return sys.maxsize
    return max(EXACT_ROWS, EXACT_BYTES // (ELEMENT_BYTES * definition.dimensions))


def changed(
    definition: VectorDefinition, parts: Sequence[Part], changes: Mapping[bytes, Row | None]
) -> list[Part]:
    """Return the parts after these writes, of which None removes a key.

    A row that stays the same stays where it is.
    """
    keys, rows = list(changes), list(changes.values())
    digests = np.array([key_digest(key) for key in keys], np.uint64)
    prints = np.array([row.facts[FINGERPRINT] if row else 0 for row in rows], np.uint64)
    after = []
    for part in parts:
        if part.alive_count:
            at = part.key_digests.searchsorted(digests).clip(max=len(part.by_key) - 1)
            there = part.by_key[at]
            is_there = (part.key_digests[at] == digests) & part.alive[there]
            if is_there.any():
                is_same = is_there & (part.facts[there, FINGERPRINT] == prints)
                for number in is_same.nonzero()[0]:
                    rows[number] = None
                alive = part.alive.copy()
                alive[there[is_there & ~is_same]] = False
                part = part.having(alive)
        after.append(part)
    if added := {key: row for key, row in zip(keys, rows, strict=True) if row is not None}:
        facts = np.array([row.facts for row in added.values()], np.uint64)
        vectors = unpacked(b"".join([row.vector for row in added.values()]), definition.dimensions)
        after.append(Part.of(np.array(list(added), object), facts, vectors))
    return after


def search(
    definition: VectorDefinition, parts: Sequence[Part], wanted: Wanted
) -> tuple[list[Candidate], int]:
    """Return the nearest rows, the nearest first, and how many were examined."""
    query, distance = unpacked(wanted.vector, definition.dimensions), definition.distance
    found: list[Candidate] = []
    examined = 0
    for part in parts:
        rows, breadth = _rows_to_score(definition, part, wanted, query)
        examined += max(breadth, len(rows))
        scores = scores_of(distance, part.vectors, rows, query)
        if len(rows) > wanted.top_k:
            best = nearest(distance, scores, wanted.top_k)
            rows, scores = rows[best], scores[best]
        columns = part.keys[rows], part.facts[rows, FINGERPRINT], scores
        found += map(Candidate, *(each.tolist() for each in columns))
    found.sort(key=lambda each: each.score, reverse=distance == "DOT_PRODUCT")
    return found[: wanted.top_k], examined


def score_of(definition: VectorDefinition, vector: bytes, query: bytes) -> float:
    one, other = (unpacked(each, definition.dimensions) for each in (vector, query))
    return float(scores_of(definition.distance, one, np.arange(1), other)[0])


def _rows_to_score(
    definition: VectorDefinition, part: Part, wanted: Wanted, query: Vectors
) -> tuple[Numbers, int]:
    """Return the graph's candidates and its breadth, or all selected rows and 0 if they are few."""
    if wanted.places is not None:
        part = part.within(*wanted.places)
    if wanted.condition != ANY_ENTRY:
        part = part.having(part.alive & meeting(wanted.condition, definition, part.facts))
    if part.graph is not None and part.alive_count > exact_rows(definition):
        breadth = max(SEARCH_BREADTH, 2 * wanted.top_k) * len(part) // part.alive_count
        if breadth * ROWS_PER_BREADTH < part.alive_count:
            selected = None if part.alive_count == len(part) else part.alive
            rows = part.graph.candidates(query, wanted.top_k, breadth, selected)
            if len(rows):  # Else the selected lie far from the query.
                return rows, breadth
    return part.alive.nonzero()[0], 0
