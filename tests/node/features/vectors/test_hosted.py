"""Searches of a cluster in virtual time: through splits, merges, snapshots and lost pods."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from stator_core.errors import LimitExceededException, ServiceUnavailable, ValidationException
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.deleted import table_undeleted
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds.consumer import NotTaken
from stator_node.engine.feeds.index_feeder import IndexConsumer
from stator_node.features.vectors import feature, loaded_range, memory, threads
from stator_node.features.vectors.arrays import parts
from stator_node.features.vectors.graph_files import GraphFiles
from stator_node.features.vectors.searches import Searches, in_partitions
from support import small_cluster, virtual_hosts
from support.api.control_plane import attributes
from support.small_cluster import CALLER, CONFIGURATION, QUIET, QuietCluster
from support.vectors import keys_of, nearest_by_hand, random_vectors, search, vector, vector_index

QUERY = [1, 0, -1, 0.5]
MERGING = {"merges": True, "split_rest_seconds": 5.0, "merge_rest_seconds": 5.0}
TENANTS = "abcd"
INDEXES = [
    vector_index("all", 4, "EUCLIDEAN", filters="tenant"),
    vector_index("by-tenant", 4, "EUCLIDEAN", hash_="tenant"),
]


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    monkeypatch.setattr(parts, "EXACT_ROWS", 20)
    monkeypatch.setattr(parts, "EXACT_BYTES", 0)
    monkeypatch.setattr(threads.Threads, "when_idle", lambda _, work: work())


@pytest.fixture
def loads(monkeypatch):
    """The hashes of each range that is read from a store."""
    seen, load = [], loaded_range.LoadedRange.load
    noting = lambda loaded, store: (seen.append(loaded.hashes), load(loaded, store))
    monkeypatch.setattr(loaded_range.LoadedRange, "load", noting)
    return seen


def tenant_of(name):
    return TENANTS[int(name.rpartition("-")[2]) % len(TENANTS)]


class Things(QuietCluster):
    async def begin(self):
        self._search = Searches(self.view.serving, in_partitions(self.partition_calls))
        definitions = attributes(pk="S", tenant="S")
        await self.create_table(AttributeDefinitions=definitions, VectorIndexes=INDEXES)
        self.vectors = random_vectors(120, 4, seed=1)
        await asyncio.gather(*(self.put(*each) for each in self.vectors.items()))
        await asyncio.sleep(3)

    async def put(self, name, elements):
        item = {"pk": {"S": name}, "v": vector(*elements), "tenant": {"S": tenant_of(name)}}
        await self.execute("PutItem", TableName="Music", Item=item)

    async def write(self, vectors):
        for name, each in vectors.items():
            if each is None:
                await self.execute("DeleteItem", TableName="Music", Key={"pk": {"S": name}})
            else:
                await self.put(name, each)
        self.vectors = {name: it for name, it in (self.vectors | vectors).items() if it}
        await asyncio.sleep(3)

    async def churn(self, seed):
        """The nearest go, and others come."""
        gone = dict.fromkeys(nearest_by_hand("EUCLIDEAN", self.vectors, QUERY, 5))
        await self.write(gone | random_vectors(20, 4, seed))

    async def search(self, **members):
        answer = await self._search(search(*QUERY, TableName="Music", **members), CALLER)
        return keys_of(orjson.loads(answer))

    async def check(self):
        everything = await self.search(index="all", top_k=100)
        assert everything == nearest_by_hand("EUCLIDEAN", self.vectors, QUERY, 100)
        for tenant in TENANTS:
            own = {name: it for name, it in self.vectors.items() if tenant_of(name) == tenant}
            found = await self.search(index="by-tenant", where={"tenant": {"S": tenant}})
            assert found == nearest_by_hand("EUCLIDEAN", own, QUERY)

    def partitions_of(self, name):
        identifier = self.catalog.tables["Music"].index(name).identifier
        return self.view.partitions_of(identifier, 0, HASH_SPACE)

    async def split(self, name, child_id):
        (whole,) = self.partitions_of(name)
        body = {"at_hash": f"{HASH_SPACE // 2:017x}", "child_id": child_id}
        leader = self.leader(whole.partition_id).node_id
        await self.ask(leader, whole.partition_id, OperationCode.SPLIT, body)


@pytest.mark.long
def test_a_split_loads_nothing_and_both_halves_follow_their_writes(loads):
    async def main():
        async with Things() as cluster:
            await cluster.begin()
            # A replica loads a tenant at its first search, and after a redirect any may be asked.
            for pod in reversed(cluster.pods):
                cluster.view._zone = pod.zone
                await cluster.check()
            loads.clear()
            await cluster.split("all", 100)
            await cluster.split("by-tenant", 101)
            await cluster.check()  # The gateway has not heard of it yet.
            await cluster.churn(seed=2)
            await cluster.check()
            assert [len(cluster.partitions_of(each["IndexName"])) for each in INDEXES] == [2, 2]
            assert loads == []

    virtual_hosts.run(main())


@pytest.mark.long
def test_halves_that_are_merged_answer_for_both(monkeypatch):
    monkeypatch.setattr(small_cluster, "CONFIGURATION", replace(CONFIGURATION, **MERGING))

    async def main():
        async with Things() as cluster:
            await cluster.begin()
            await cluster.split("all", 100)
            await cluster.until(lambda: len(cluster.partitions_of("all")) == 2)
            for _ in range(60):
                await cluster.check()
                if len(cluster.partitions_of("all")) == 1:
                    break
                await asyncio.sleep(1)
            assert len(cluster.partitions_of("all")) == 1
            await cluster.churn(seed=2)
            await cluster.check()

    virtual_hosts.run(main())


@pytest.mark.long
@pytest.mark.parametrize("fault", ["killed", "rebuilt"])
def test_the_nearest_replica_answers_rightly_after_it_has_missed_writes(fault):
    async def main():
        async with Things(settings=replace(QUIET, compact_every=5, log_entries_kept=2)) as cluster:
            await cluster.begin()
            await cluster.check()
            nearest = cluster.pods[0]
            if fault == "killed":
                await nearest.kill()
                await asyncio.sleep(0.8)
            else:
                for hosted in tuple(nearest.partitions.values()):
                    if hosted.state.is_of_index:
                        nearest.node.host.rebuild(hosted)
            await cluster.churn(seed=2)
            await cluster.check()
            if fault == "killed":
                await nearest.start()
            await asyncio.sleep(3)
            await cluster.churn(seed=3)
            for other in cluster.pods[1:]:
                await other.kill()
            await cluster.check()

    virtual_hosts.run(main())


@pytest.mark.long
@pytest.mark.parametrize("kept_seconds", [0, 60])
def test_a_deleted_index_leaves_nothing_in_memory(kept_seconds):
    async def main():
        async with Things() as cluster:
            cluster.tables.kept_seconds = lambda _: kept_seconds
            await cluster.begin()
            await cluster.check()
            await cluster.execute("DeleteTable", TableName="Music")
            await asyncio.sleep(5)
            for pod in cluster.pods:
                figures = {each.name: list(each.samples) for each in pod.role.families()}
                assert figures["stator_vectors_memory_bytes"][0][-1] == 0
            if kept_seconds:
                cluster.tables.save(table_undeleted(*cluster.catalog.kept(), "Music", "id", 1.0))
                await asyncio.sleep(5)
                await cluster.churn(seed=2)
                await cluster.check()

    virtual_hosts.run(main())


@pytest.mark.long
def test_a_client_hears_that_no_replica_has_the_memory(monkeypatch):
    monkeypatch.setattr(feature, "vector_allowance", lambda _: 10_000)

    async def main():
        async with Things() as cluster:
            await cluster.begin()
            with pytest.raises(LimitExceededException, match="index all does not fit"):
                await cluster.search(index="all")

    virtual_hosts.run(main())


def never_loaded(monkeypatch, pods):
    """Their replicas stay at the beginning of their loading."""
    load, stores = loaded_range.LoadedRange._load, [each.store for each in pods]
    stalled = lambda loaded, store: (
        asyncio.Event().wait() if store in stores else load(loaded, store)
    )
    monkeypatch.setattr(loaded_range.LoadedRange, "_load", stalled)


@pytest.mark.long
@pytest.mark.parametrize("unable", [1, 2])
def test_others_answer_at_once_for_replicas_that_load_for_long(monkeypatch, unable):
    async def main():
        async with Things() as cluster:
            never_loaded(monkeypatch, cluster.pods[:unable])
            await cluster.begin()
            now = asyncio.get_running_loop().time
            for _ in range(30):  # More than may ask a second replica.
                began_at = now()
                assert len(await cluster.search(index="all")) == 10
                assert now() - began_at < 0.5

    virtual_hosts.run(main())


@pytest.mark.long
@pytest.mark.parametrize("where", [None, {"tenant": {"S": "a"}}])
def test_a_client_hears_that_all_replicas_are_loading(monkeypatch, where):
    async def main():
        async with Things() as cluster:
            never_loaded(monkeypatch, cluster.pods)
            await cluster.begin()
            with pytest.raises(ServiceUnavailable, match="is being loaded into memory"):
                await cluster.search(index="by-tenant" if where else "all", where=where)

    virtual_hosts.run(main())


@pytest.mark.long
def test_the_one_replica_that_has_the_memory_answers(monkeypatch):
    allowances = iter([10_000, 10_000, 1 << 30])
    monkeypatch.setattr(feature, "vector_allowance", lambda _: next(allowances))

    async def main():
        async with Things() as cluster:
            await cluster.begin()
            await cluster.check()

    virtual_hosts.run(main())


@pytest.mark.long
def test_a_new_index_is_not_searched_until_it_has_old_items_and_those_written_meanwhile(
    monkeypatch,
):
    fill, slices = IndexConsumer.take_items, []

    async def fill_some(feed, items):
        slices.append(feed)
        if len(slices) > 3 and not may_end:
            raise NotTaken
        await fill(feed, items)

    async def main():
        nonlocal may_end
        async with Things() as cluster:
            await cluster.begin()
            monkeypatch.setattr(IndexConsumer, "take_items", fill_some)
            update = {"Create": vector_index("late", 4, "EUCLIDEAN")}
            await cluster.execute("UpdateTable", TableName="Music", VectorIndexUpdates=[update])
            late = lambda: cluster.catalog.tables["Music"].index("late")
            await cluster.until(lambda: late().backfilling)
            await cluster.churn(seed=2)
            with pytest.raises(ValidationException, match="Cannot search backfilling vector index"):
                await cluster.search(index="late")
            may_end = True
            await cluster.churn(seed=3)
            await cluster.until(lambda: late().status == "ACTIVE")
            await asyncio.sleep(1)
            found = await cluster.search(index="late", top_k=100)
            assert found == nearest_by_hand("EUCLIDEAN", cluster.vectors, QUERY, 100)

    may_end = False
    virtual_hosts.run(main())


@pytest.mark.long
def test_saved_graphs_are_kept_while_the_key_is_away_and_go_with_their_index(monkeypatch):
    kept = {}
    monkeypatch.setattr(GraphFiles, "exist", lambda _: True)
    monkeypatch.setattr(GraphFiles, "keep_only", lambda files, held: kept.update({files: held}))

    async def main():
        async with Things() as cluster:
            await cluster.begin()
            pod, before = cluster.pods[0], set(next(iter(kept.values())))
            await pod.kill()
            kept.clear()
            identifiers = {each.identifier for each in before}
            pod.keys = SimpleNamespace(
                is_locked=identifiers.__contains__, refusal=lambda _: None, status=dict
            )
            await pod.start()
            await asyncio.sleep(3)
            ((files, held),) = kept.items()
            assert (set(held), len(before)) == (before, 2)

            identifiers.clear()
            pod.keys.on_changed()
            await cluster.execute("DeleteTable", TableName="Music")
            await asyncio.sleep(10)
            assert kept[files] == []

    virtual_hosts.run(main())


@pytest.mark.long
def test_a_wider_condition_is_sent_to_both_halves():
    wide = {"SearchConditionExpression": "NOT tenant IN (:a, :b)"}
    wide["ExpressionAttributeValues"] = {":a": {"S": "a"}, ":b": {"S": "b"}}

    async def main():
        async with Things() as cluster:
            await cluster.begin()
            await cluster.split("all", 100)
            await asyncio.sleep(1)
            others = {name: it for name, it in cluster.vectors.items() if tenant_of(name) in "cd"}
            found = await cluster.search(index="all", top_k=30, **wide)
            assert found == nearest_by_hand("EUCLIDEAN", others, QUERY, 30)

    virtual_hosts.run(main())


@pytest.mark.parametrize("room", [10, 1 << 20])
def test_no_graph_is_saved_in_the_reserve_of_the_disk(room, tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(memory, "GraphFiles", lambda _, *more: GraphFiles(tmp_path, *more))

    async def main():
        async with Things() as cluster:
            for pod in cluster.pods:
                pod.node.reserve_bytes = lambda node=pod.node: node.free_bytes() - room
            await cluster.begin()
            await cluster.check()

    virtual_hosts.run(main())

    assert any(tmp_path.glob("vectors/*")) == (room > 10)
    assert ("a graph is not saved" in caplog.text) == (room == 10)
