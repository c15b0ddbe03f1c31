"""One replica's vector index over a store in memory."""

from __future__ import annotations

import orjson

from stator_core.engine.partitions.partition import index_writes
from stator_core.features.vectors import search_vectors
from stator_core.model.feeds.indexes import index_changes
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.status import table_active
from stator_core.requests.tables import create_table
from stator_node.features.vectors.held_index import HeldIndex
from stator_node.features.vectors.memory import VectorMemory
from stator_node.memory import MemoryItemStore
from support.api.control_plane import attributes, table_body
from support.engine.scripted_links import LoopClock
from support.vectors import keys_of, nearest_by_hand, search, vector, vector_index

QUERY = [1, 0, -1, 0.5]


class Replica:
    def __init__(self, folder=None, bytes_max=1 << 30, hash_=""):
        body = table_body(
            AttributeDefinitions=attributes(pk="S", **dict.fromkeys(hash_.split(), "S")),
            VectorIndexes=[vector_index(dimensions=4, distance="EUCLIDEAN", hash_=hash_)],
        )
        table = create_table.parse(body).table(iter((1, 2)), "id", 0, "us-east-1", "1" * 12)
        self.table = table_active(table)
        self.store, self.items = MemoryItemStore(), {}
        self._folder, self._bytes_max = folder, bytes_max
        self.start()

    def start(self):
        self.memory = VectorMemory(self._bytes_max, self._folder, LoopClock())
        self.held = HeldIndex(self.memory, self.store, self.table.vector_indexes[0], 0, HASH_SPACE)

    def write(self, vectors, **more):
        for name, each in vectors.items():
            item = each and {"pk": {"S": name}, "v": vector(*each), **more}
            operations = index_writes(index_changes(self.table, self.items.get(name), item), 1)
            self.items[name] = item
            self.store.write(operations, sync=False)
            self.held.stored(operations)

    def asked(self, **members):
        body = search(*QUERY, TableName="Things", **members)
        return search_vectors.parse(body).bind(self.table)[1]

    async def search(self, **members):
        return self.keys(await self.held.search(self.asked(**members)))

    def keys(self, read):
        return keys_of({"SearchResults": orjson.loads(read())[0]})

    def figure(self, name):
        (family,) = (it for it in self.memory.families() if it.name == f"stator_vectors_{name}")
        return next(iter(family.samples))[-1]


def by_hand(vectors):
    return nearest_by_hand("EUCLIDEAN", {name: it for name, it in vectors.items() if it}, QUERY)
