"""Which parts to merge, and the merges: small parts into one, and parts into a graph.

A merge runs in a thread, on the parts as they were at its start. Rows that have died since are
found by `Merged.as_now`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np
from numpy.typing import NDArray

from stator_core.model.tables.table import VectorDefinition
from stator_node.features.vectors.arrays.graph import ADDED_AT_ONCE, Graph, RunStep
from stator_node.features.vectors.arrays.links import Links
from stator_node.features.vectors.arrays.parts import Part, exact_rows
from stator_node.features.vectors.arrays.scores import Numbers, Vectors
from stator_node.features.vectors.rows import FINGERPRINT, VECTOR

PLAIN_PARTS_MAX: Final = 3  # without a graph
WORN_SHARE: Final = 0.25  # A graph is rebuilt if this share of its nodes is dead or lost.
# So many rows are worth a copy of the graph: while writes go on, and once they have paused.
GROWTH_ROWS: Final = 256
GROWTH_SHARE: Final = 0.01
GROWTH_ROWS_AT_REST: Final = 32


@dataclass(frozen=True, slots=True)
class Merged:
    """The result of a merge.

    `sources` has, for each row of `part`, its number among all rows of the parts `before`.

    `linked` rows were added to a graph.
    """

    before: Sequence[Part]
    part: Part
    sources: Numbers
    linked: int = 0

    def as_now(self, parts: Sequence[Part]) -> list[Part]:
        """Return the present `parts`, with the merged one in place of those that it was made of."""
        present = {id(each.keys): each for each in parts}
        taken = [present.pop(id(each.keys)) for each in self.before]
        part = self.part
        if any(now.alive is not then.alive for now, then in zip(taken, self.before, strict=True)):
            part = part.having(np.concatenate([each.alive for each in taken])[self.sources])
        at = min(map(parts.index, taken))
        others = list(present.values())
        return others[:at] + [part] * bool(part.alive_count) + others[at:]


def to_join(parts: Sequence[Part]) -> list[Part]:
    """Return the parts without a graph that should be joined now, if any.

    They are the newest, and older ones that are not much larger or are half dead. So a row is
    copied a logarithmic number of times.
    """
    plain = [each for each in parts if each.graph is None]
    chosen: list[Part] = []
    rows = 0
    while plain and (not chosen or plain[-1].alive_count <= 2 * rows):
        chosen.insert(0, plain.pop())
        rows += len(chosen[0])
    some = [*filter(_is_half_dead, plain), *chosen]
    return some if len(chosen) > PLAIN_PARTS_MAX or any(map(_is_half_dead, some)) else []


def joined(parts: Sequence[Part]) -> Merged:
    """Join the rows that are alive into one part without a graph."""
    sources = np.concatenate([each.alive for each in parts]).nonzero()[0]
    keys = np.concatenate([each.keys[each.alive] for each in parts])
    facts = np.concatenate([each.facts[each.alive] for each in parts])
    vectors, at = np.empty((len(sources), parts[0].vectors.shape[1]), np.float32), 0
    for each in parts:
        rows = each.alive.nonzero()[0]
        each.vectors.take(rows, 0, vectors[at : at + len(rows)], "clip")  # "raise" would copy.
        at += len(rows)
    return Merged(parts, Part.of(keys, facts, vectors), sources)


def needs_graph(definition: VectorDefinition, parts: Sequence[Part], *, is_at_rest: bool) -> bool:
    """Return whether `with_graph` has work."""
    graphed = next((each for each in parts if each.graph is not None), None)
    others = sum(each.alive_count for each in parts if each is not graphed)
    if graphed is None:
        return others > exact_rows(definition)
    growth = GROWTH_ROWS_AT_REST if is_at_rest else max(GROWTH_ROWS, GROWTH_SHARE * len(graphed))
    return others >= growth or _is_worn(graphed)


def with_graph(
    definition: VectorDefinition,
    parts: Sequence[Part],
    saved: Callable[[], Links | None],
    run_step: RunStep,
) -> Merged:
    """Merge all parts into one, with a graph unless few rows are left.

    It grows from the graph that there is, or else from the `saved` links, unless those are worn.
    """
    count = sum(each.alive_count for each in parts)
    if count <= exact_rows(definition):
        return joined(parts)
    parts = sorted(parts, key=lambda each: each.graph is None)
    first, graph, kept = parts[0], None, np.arange(0)
    keys, facts = (
        np.concatenate([each.keys for each in parts]),
        np.concatenate([each.facts for each in parts]),
    )
    alive = np.concatenate([each.alive for each in parts])
    starts = np.cumsum([0, *map(len, parts)])
    if first.graph is not None and not _is_worn(first):
        graph = first.graph.copy(len(first) + count - first.alive_count)
        kept = np.arange(len(first))
    elif first.graph is None and (links := saved()) is not None:
        graph, kept = _restored(definition, parts, links)
    graph = graph or Graph(definition, count)
    is_new = alive.copy()
    is_new[kept] = False
    sources = np.append(kept, is_new.nonzero()[0])
    is_copy = np.zeros(len(alive), bool)
    is_copy[sources] = _originals(facts[sources, VECTOR]) != np.arange(len(sources))
    is_linked, is_copy = is_new & ~is_copy, is_new & is_copy
    for part, start in zip(parts, starts, strict=False):
        graph.add(part.vectors, is_linked[start : start + len(part)].nonzero()[0], run_step)
    for part, start in zip(parts, starts, strict=False):
        graph.add_unlinked(part.vectors, is_copy[start : start + len(part)].nonzero()[0])
    sources = np.concatenate([kept, is_linked.nonzero()[0], is_copy.nonzero()[0]])
    graph.note_copies(_originals(facts[sources, VECTOR]))
    part = Part.of(keys[sources], facts[sources], graph.vectors(), graph, alive[sources])
    return Merged(parts, part, sources, int(is_linked.sum()))


def links_of(part: Part) -> Links:
    assert part.graph is not None
    return part.graph.links(part.facts[:, FINGERPRINT], part.alive)


def _originals(digests: NDArray[np.uint64]) -> Numbers:
    """Return for each digest the position of the first that is equal to it."""
    _, firsts, which = np.unique(digests, return_index=True, return_inverse=True)
    return firsts[which]


def _is_half_dead(part: Part) -> bool:
    return 2 * part.alive_count < len(part)


def _is_worn(part: Part) -> bool:
    assert part.graph is not None
    return len(part) - part.alive_count + part.graph.lost > WORN_SHARE * len(part)


def _restored(
    definition: VectorDefinition, parts: Sequence[Part], links: Links
) -> tuple[Graph | None, Numbers]:
    """Return the saved graph with the nodes that are still there, and which rows those are."""
    rows = np.concatenate([each.alive for each in parts]).nonzero()[0]
    prints = np.concatenate([each.facts[:, FINGERPRINT] for each in parts])[rows]
    _, nodes, found = np.intersect1d(links.fingerprints, prints, return_indices=True)
    if len(links.levels) - len(nodes) + links.lost > WORN_SHARE * len(nodes):
        return None, np.arange(0)
    is_kept = np.zeros(len(links.levels), bool)
    is_kept[nodes] = True
    kept = rows[found[nodes.argsort()]]
    starts = np.cumsum([0, *map(len, parts)])

    def vectors_of(some: Numbers) -> Vectors:
        vectors = np.empty((len(some), definition.dimensions), np.float32)
        numbers = starts.searchsorted(some, "right") - 1
        for number in np.unique(numbers).tolist():
            is_its = numbers == number
            vectors[is_its] = parts[number].vectors[some[is_its] - starts[number]]
        return vectors

    chunks = (
        vectors_of(kept[at : at + ADDED_AT_ONCE]) for at in range(0, len(kept), ADDED_AT_ONCE)
    )
    return Graph.of_links(definition, links.only(is_kept), chunks, len(rows)), kept
