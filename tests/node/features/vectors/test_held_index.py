"""One replica's vector index, in virtual time: loading beside writes, memory, saved graphs."""

from __future__ import annotations

import asyncio
import functools
import logging

import orjson
import pytest

from stator_core.engine.partitions.partition import index_writes
from stator_core.errors import LimitExceededException, ServiceUnavailable, ThrottlingException
from stator_core.features.vectors import search_vectors
from stator_core.model.feeds.indexes import index_changes
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.status import table_active
from stator_core.requests.tables import create_table
from stator_node.features.vectors import held_index, loaded_range, threads
from stator_node.features.vectors.arrays import graph, parts
from stator_node.features.vectors.graph_files import GraphFiles, Hashes
from stator_node.features.vectors.held_index import HeldIndex
from stator_node.features.vectors.memory import UNUSED_SECONDS, VectorMemory
from stator_node.memory import MemoryItemStore
from support import virtual_hosts
from support.control_plane import attributes, table_body
from support.scripted_links import LoopClock
from support.vectors import keys_of, nearest_by_hand, random_vectors, search, vector, vector_index

QUERY = [1, 0, -1, 0.5]


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    monkeypatch.setattr(parts, "EXACT_ROWS", 100)
    monkeypatch.setattr(parts, "EXACT_BYTES", 0)
    monkeypatch.setattr(threads.Threads, "when_idle", lambda _, work: work())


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


def in_virtual_time(test):
    @functools.wraps(test)
    def run(*given, **named):
        virtual_hosts.run(test(*given, **named))

    return run


def by_hand(vectors):
    return nearest_by_hand("EUCLIDEAN", {name: it for name, it in vectors.items() if it}, QUERY)


@in_virtual_time
async def test_what_is_written_while_it_loads_wins_over_what_it_reads():
    replica, vectors = Replica(), random_vectors(600, 4, seed=1)
    replica.write(vectors)
    replica.held.load()
    while not replica.figure("loaded"):  # noqa: ASYNC110
        await asyncio.sleep(0)
    assert replica.figure("loaded") < 200
    names = list(vectors)
    changes = dict.fromkeys(names[::3]) | {
        name: [1, 0, -1, n] for n, name in enumerate(names[1::60])
    }
    replica.write(changes)

    assert await replica.search() == by_hand(vectors | changes)
    await asyncio.sleep(5)
    assert (replica.figure("loaded"), replica.figure("awaiting_graph")) == (400, 0)
    assert await replica.search() == by_hand(vectors | changes)


@in_virtual_time
async def test_results_are_as_the_store_has_them_when_the_search_ends():
    replica, vectors = Replica(), random_vectors(30, 4, seed=1)
    replica.write(vectors)
    first, second, third, *_ = by_hand(vectors)
    read = await replica.held.search(replica.asked())
    changes = {first: None, second: [9, 9, 9, 9], third: QUERY}
    replica.write(changes)

    assert replica.keys(read) == by_hand(vectors | changes)


@in_virtual_time
async def test_a_search_says_when_it_cannot_wait_for_the_loading(monkeypatch):
    monkeypatch.setattr(held_index, "LOADING_SECONDS", 0.002)
    replica, vectors = Replica(), random_vectors(3_000, 4, seed=1)
    replica.write(vectors)

    with pytest.raises(ServiceUnavailable, match="index near is being loaded into memory"):
        await replica.search()
    replica.held.close()


@pytest.mark.parametrize("case, idle_steps", [("unused", 5), ("searched", 0), ("closed", 1)])
@in_virtual_time
async def test_a_graph_is_built_on_idle_cores_unless_searches_wait(monkeypatch, case, idle_steps):
    replica, steps = Replica(), []

    def when_idle(_, work):
        steps.append(work())
        if case == "closed":
            replica.held.close()

    monkeypatch.setattr(threads.Threads, "when_idle", when_idle)
    monkeypatch.setattr(loaded_range, "CHANGES_MAX", 1_000)  # So it is one part.
    replica.write(random_vectors(5 * graph.ADDED_AT_ONCE, 4, seed=1))
    replica.held.load()
    if case == "searched":
        await replica.search()
    await asyncio.sleep(5)

    assert (len(steps), replica.figure("awaiting_graph")) == (idle_steps, 0)


@in_virtual_time
async def test_too_many_searches_are_throttled(monkeypatch):
    monkeypatch.setattr(threads, "SEARCHES_WAITING_MAX", 2)
    replica = Replica()
    await replica.search()

    answers = await asyncio.gather(*(replica.search() for _ in range(3)), return_exceptions=True)
    assert list(map(type, answers)) == [list, list, ThrottlingException]


@in_virtual_time
async def test_what_does_not_fit_in_memory_is_refused_until_it_does():
    replica, vectors = Replica(bytes_max=30_000), random_vectors(200, 4, seed=1)
    replica.write(vectors)

    for _ in range(2):
        with pytest.raises(LimitExceededException, match=r"near does not fit .* \(--memory\)"):
            await replica.search()
    assert (replica.figure("memory_bytes"), replica.figure("refused_total")) == (0, 2)
    gone = dict.fromkeys(list(vectors)[50:])
    replica.write(gone)
    await asyncio.sleep(held_index.NO_MEMORY_SECONDS)
    assert await replica.search() == by_hand(vectors | gone)


@in_virtual_time
async def test_hash_values_take_turns_in_memory():
    replica = Replica(bytes_max=40_000, hash_="tenant")
    tenants = {str(seed): random_vectors(50, 4, seed) for seed in range(6)}
    for tenant, vectors in tenants.items():
        replica.write(vectors, tenant={"S": tenant})
    replica.held.load()
    await asyncio.sleep(1)
    assert replica.figure("loaded") == 0

    for tenant in [*tenants] * 2:
        assert await replica.search(where={"tenant": {"S": tenant}}) == by_hand(tenants[tenant])
        assert 0 < replica.figure("memory_bytes") <= 40_000


@in_virtual_time
async def test_a_large_range_gives_way_only_when_it_is_unused(monkeypatch):
    monkeypatch.setattr("stator_node.features.vectors.memory.QUICKLY_LOADED_BYTES", 0)
    replica = Replica(bytes_max=25_000, hash_="tenant")
    one, other = ({"tenant": {"S": each}} for each in "12")
    replica.write(random_vectors(50, 4, seed=1), **one)
    replica.write(random_vectors(50, 4, seed=2), **other)
    await replica.search(where=one)

    with pytest.raises(LimitExceededException):
        await replica.search(where=other)
    await asyncio.sleep(UNUSED_SECONDS)
    assert len(await replica.search(where=other)) == 10


@in_virtual_time
async def test_a_damaged_entry_fails_the_search():
    replica = Replica()
    replica.write(random_vectors(5, 4, seed=1))
    ((key, value),) = replica.store.cursor("items", b"", b"\xff").take(1)
    replica.store.write([("items", key, value[:-1])], sync=False)

    with pytest.raises(Damaged):
        await replica.search()


@pytest.mark.parametrize("harm", [None, "cut", "no folder"])
@in_virtual_time
async def test_a_restart_uses_the_saved_graph_or_else_builds_one(
    tmp_path, monkeypatch, caplog, harm
):
    added, add = [], graph.Graph.add
    monkeypatch.setattr(graph.Graph, "add", lambda *it: (added.extend(it[2]), add(*it)))
    if harm == "no folder":
        (tmp_path / "vectors").touch()
    replica, vectors = Replica(tmp_path), random_vectors(500, 4, seed=1)
    replica.write(vectors)
    replica.held.load()
    await asyncio.sleep(5)
    replica.held.close()
    replica.write(later := random_vectors(7, 4, seed=2))
    if harm == "cut":
        (saved,) = (tmp_path / "vectors").iterdir()
        saved.write_bytes(saved.read_bytes()[:5_000])
    added.clear()

    replica.start()
    replica.held.load()
    await asyncio.sleep(5)

    assert await replica.search() == by_hand(vectors | later)
    assert len(added) == (507 if harm else 7)
    warnings = [each.getMessage() for each in caplog.records if each.levelno == logging.WARNING]
    assert any("built anew" in each for each in warnings) == bool(harm)


def test_files_of_what_is_not_held_are_deleted(tmp_path):
    files, held = GraphFiles(tmp_path), Hashes(2, 16, 32)
    of_one_value = Hashes(2, 20, 21)
    for each in (held, of_one_value, Hashes(2, 0, 32), Hashes(2, 16, 24), Hashes(3, 16, 32)):
        files.write(each, b"links")
    (tmp_path / "vectors" / "unfinished#1").touch()

    files.keep_only([held])

    assert sorted(each.name for each in (tmp_path / "vectors").iterdir()) == ["2-10-20", "2-14-15"]
