"""An HNSW graph of FAISS, which finds candidates for the nearest among many vectors.

FAISS releases the interpreter while it works. It cannot add beside a search, and cannot remove. So
a graph grows in a copy, and a search is told which nodes count. For COSINE it holds the vectors at
length one.

Of equal vectors only the first has links: many would link only each other, and hold every search
that meets them. The others are its *copies*, and are found with it.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import lru_cache, partial
from importlib.util import find_spec
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from stator_core.model.tables.table import VectorDefinition
from stator_node.features.vectors.arrays.links import WIDTH, Links
from stator_node.features.vectors.arrays.scores import Numbers, Vectors, of_length_one

# Some platforms have no wheel of FAISS. No graph is made there, and every search is exact.
HAS_FAISS: Final = find_spec("faiss") is not None
if HAS_FAISS:
    # Its loader logs each instruction set that it tries, with lines that look like errors.
    logging.getLogger("faiss").setLevel(logging.WARNING)
    import faiss

BUILD_BREADTH: Final = 100  # HNSW's efConstruction
ADDED_AT_ONCE: Final = 64
# The FAISS of an older macOS may search for ever once a distance overflows. Where an element is
# large enough for that, its graph gives no candidates, and so all rows are scored.
HANGS_ON_OVERFLOW: Final = HAS_FAISS and [*map(int, faiss.__version__.split(".")[:2])] < [1, 16]
SAFE_ELEMENT_MAX: Final = 1e15

# Runs one step of a build, in any thread. It may raise, which ends the build.
RunStep = Callable[[Callable[[], None]], None]


class Graph:
    def __init__(self, definition: VectorDefinition, nodes: int, lost: int = 0) -> None:
        """Make an empty graph with room for so many nodes. `Links` explains `lost`."""
        is_distance = definition.distance == "EUCLIDEAN"
        metric = faiss.METRIC_L2 if is_distance else faiss.METRIC_INNER_PRODUCT
        index: Any = faiss.IndexHNSWFlat(definition.dimensions, WIDTH, metric)
        index.hnsw.efConstruction = BUILD_BREADTH
        # Else FAISS would move the vectors as they grow, and hold them twice meanwhile.
        storage = faiss.downcast_index(index.storage)
        storage.codes.resize(nodes * storage.code_size)
        storage.codes.resize(0)
        self._definition = definition
        self._index = index
        self._copies = self._originals = np.arange(0)  # pairs of nodes, ordered by the originals
        self._may_hang = False
        self.lost = lost

    @staticmethod
    def of_links(
        definition: VectorDefinition, links: Links, vectors: Iterable[Vectors], nodes: int
    ) -> Graph:
        """Make a graph from saved links and a vector for each of their nodes, at least one."""
        graph = Graph(definition, nodes, links.lost)
        index, hnsw = graph._index, graph._index.hnsw
        for some in vectors:
            index.storage.add(graph._as_held(some))
        index.ntotal = len(links.levels)
        offsets = np.append(0, (links.levels + 1).cumsum()) * WIDTH
        faiss.copy_array_to_vector(offsets.astype(np.uint64), hnsw.offsets)
        faiss.copy_array_to_vector(links.levels.astype(np.int32), hnsw.levels)
        faiss.copy_array_to_vector(links.neighbours.astype(np.int32).ravel(), hnsw.neighbors)
        hnsw.entry_point, hnsw.max_level = int(links.levels.argmax()), int(links.levels.max()) - 1
        return graph

    def links(self, fingerprints: NDArray[np.uint64], alive: NDArray[np.bool_]) -> Links:
        """Return the links of the nodes that are alive and are not copies."""
        hnsw = self._index.hnsw
        neighbours = faiss.vector_to_array(hnsw.neighbors).reshape(-1, WIDTH)
        kept = alive.copy()
        kept[self._copies] = False
        links = Links(fingerprints, faiss.vector_to_array(hnsw.levels), neighbours, self.lost)
        links = links.only(kept)
        return replace(links, lost=links.lost - len(self._copies))

    def vectors(self) -> Vectors:
        """Return the vectors in FAISS's own memory. Keep the graph for as long as they are used."""
        storage = faiss.downcast_index(self._index.storage)
        elements: Vectors = faiss.rev_swig_ptr(storage.get_xb(), storage.ntotal * storage.d)
        return elements.reshape(-1, storage.d)

    def copy(self, nodes: int) -> Graph:
        graph = Graph(self._definition, nodes, self.lost)
        graph._index.storage.add(self.vectors())
        graph._index.hnsw, graph._index.ntotal = self._index.hnsw, self._index.ntotal
        graph._may_hang = self._may_hang
        return graph

    def add(self, vectors: Vectors, rows: Numbers, run_step: RunStep) -> None:
        """Add and link these rows. Call it only while nobody searches the graph."""

        def step(some: Numbers) -> None:
            faiss.omp_set_num_threads(1)  # It holds for the calling thread.
            self._index.add(self._as_held(vectors[some]))

        for at in range(0, len(rows), ADDED_AT_ONCE):
            run_step(partial(step, rows[at : at + ADDED_AT_ONCE]))

    def add_unlinked(self, vectors: Vectors, rows: Numbers) -> None:
        """Add these rows without links, while nobody searches the graph.

        `note_copies` must follow.
        """
        for at in range(0, len(rows), ADDED_AT_ONCE):
            some = self._as_held(vectors[rows[at : at + ADDED_AT_ONCE]])
            self._index.storage.add(some)
            self._index.hnsw.prepare_level_tab(len(some), False)
            self._index.ntotal += len(some)

    def note_copies(self, originals: Numbers) -> None:
        """Note which nodes are copies. `originals` has for each node the first with its vector."""
        copies = (originals != np.arange(len(originals))).nonzero()[0]
        self._copies = copies[originals[copies].argsort(kind="stable")]
        self._originals = originals[self._copies]

    def candidates(
        self, query: Vectors, count: int, breadth: int, selected: NDArray[np.bool_] | None
    ) -> Numbers:
        """Return at least `count` candidates among the `selected` nodes, or else none.

        If `selected` is None, all nodes count.

        `breadth` is efSearch.
        """
        if self._may_hang or _may_hang(query):
            return np.arange(0)
        copies, originals, wanted = self._copies, self._originals, selected
        if selected is not None and len(copies):
            is_selected, wanted = selected[copies], selected.copy()
            copies, originals = copies[is_selected], originals[is_selected]
            wanted[originals] = True
        found = self._nearest(query, count, breadth, wanted)
        if found[-1] < 0:
            return found[:0]
        if not len(copies):
            return found
        starts, ends = originals.searchsorted(found), originals.searchsorted(found, "right")
        more = [copies[starts[it] : ends[it]][:count] for it in (starts < ends).nonzero()[0]]
        return np.concatenate([found if selected is None else found[selected[found]], *more])

    def _nearest(
        self, query: Vectors, count: int, breadth: int, selected: NDArray[np.bool_] | None
    ) -> Numbers:
        """Return the nearest nodes, with -1 for each that is missing.

        The query's length changes no order, so it is not scaled.
        """
        faiss.omp_set_num_threads(1)
        parameters = _parameters(breadth)
        if selected is not None:
            # FAISS has only pointers to these two, so they have names until it has searched.
            bits = np.packbits(selected, bitorder="little")
            selector = faiss.IDSelectorBitmap(bits)
            parameters = faiss.SearchParametersHNSW(efSearch=breadth, sel=selector)
        distances, found = np.empty(count, np.float32), np.empty(count, np.intp)
        pointer = faiss.swig_ptr
        self._index.search_c(
            1, pointer(query), count, pointer(distances), pointer(found), parameters
        )
        return found

    def _as_held(self, vectors: Vectors) -> Vectors:
        if self._definition.distance == "COSINE":
            return of_length_one(vectors)
        self._may_hang |= _may_hang(vectors)
        return vectors


def _may_hang(vectors: Vectors) -> bool:
    return HANGS_ON_OVERFLOW and bool(np.abs(vectors).max(initial=0) > SAFE_ELEMENT_MAX)


@lru_cache
def _parameters(breadth: int) -> Any:
    return faiss.SearchParametersHNSW(efSearch=breadth)
