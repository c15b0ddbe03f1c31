"""The parts of a vector index, beside the vectors that they should have."""

from __future__ import annotations

from stator_core.model.tables.table import KeyAttribute, VectorDefinition
from stator_core.model.values.vector import packed
from stator_node.features.vectors import rows
from stator_node.features.vectors.arrays import links, merging, parts
from support.vectors import nearest_by_hand, random_vectors

DISTANCES = ("COSINE", "DOT_PRODUCT", "EUCLIDEAN")
COLOURS = 3
FEW = 50  # are searched exactly in these tests


def digits(elements):
    return ",".join(map(str, elements))


def key_of(name):
    return bytes(4) + rows.key_digest(name.encode()).to_bytes(8) + name.encode()


def colour_of(name):
    return {"N": str(rows.key_digest(name.encode()) % COLOURS)}


class Index:
    """Parts, and the vectors that they should have."""

    def __init__(self, distance="EUCLIDEAN", vectors=None, dimensions=8):
        self.definition = VectorDefinition("v", dimensions, distance, (KeyAttribute("c", "N"),))
        self.parts, self.vectors = [], {}
        self.write(vectors or {})

    def write(self, vectors):
        """None removes one."""
        changes = {
            key_of(name): each
            and rows.row_of(
                self.definition, key_of(name), {"v": {"S": digits(each)}, "c": colour_of(name)}
            )
            for name, each in vectors.items()
        }
        if changes:
            self.parts = parts.changed(self.definition, self.parts, changes)
        self.vectors = {name: it for name, it in (self.vectors | vectors).items() if it}

    def graphed(self, saved=None):
        return merging.with_graph(self.definition, self.parts, lambda: saved, lambda step: step())

    def build(self, saved=None):
        merged = self.graphed(saved)
        self.parts = merged.as_now(self.parts)
        return merged.linked

    def saved(self):
        return links.decode(links.encode(merging.links_of(self.parts[0])))

    def search(self, query, count=10, **more):
        wanted = parts.Wanted(packed(digits(query)), count, **more)
        return parts.search(self.definition, self.parts, wanted)

    def recall(self, is_selected=lambda name: True, **more):
        selected = {name: it for name, it in self.vectors.items() if is_selected(name)}
        hits = 0
        for query in random_vectors(5, 8, seed=99).values():
            found = [each.key[12:].decode() for each in self.search(query, **more)[0]]
            assert len(set(found)) == 10
            assert set(found) <= selected.keys()
            hits += len({*found} & {*nearest_by_hand(self.definition.distance, selected, query)})
        return hits / 50
