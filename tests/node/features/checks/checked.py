"""A table with every kind of index, in one process or a small cluster, and ways to spoil it."""

import asyncio
from collections import Counter
from contextlib import asynccontextmanager
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.partitions.partition import index_writes
from stator_core.engine.partitions.state import place_key
from stator_core.model.feeds.indexes import index_change, index_changes
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE, local_index_of
from stator_node import maintenance
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds.index_feeder import SAVE_SECONDS
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.features.checks.cluster import ClusterCalls
from stator_node.features.checks.feature import add_checks
from stator_node.features.checks.local import LocalCalls
from stator_node.roles.control import NoStorageNodes
from stator_node.roles.role import Role
from support.encryption.sealed_pods import SealedPods
from support.engine.scripted_links import LoopClock
from support.one_node import Node, item, table_body
from support.small_cluster import QuietCluster
from support.table_bodies import index
from support.vectors import vector, vector_index

BODY = table_body(
    GlobalSecondaryIndexes=[
        index("all", "g", "sk"),
        index("keys", "one", Projection={"ProjectionType": "KEYS_ONLY"}),
    ],
    LocalSecondaryIndexes=[index("local", "pk", "g")],
) | {"VectorIndexes": [vector_index()]}


def song(number, **more):
    plain = item(
        f"secret{number % 7}", f"{number:06}", **{"g": f"g{number % 5}", "one": "1"} | more
    )
    return plain | {"v": vector(1, 2, number)}


class Checked:
    """The checks of a `Node` or a cluster, whose control role has only what they use."""

    def __init__(self, server):
        self.server, self.is_cluster = server, not isinstance(server, Node)
        self.execute = server.execute if self.is_cluster else server.call
        self.role, self.skipped = None, 0

    async def start(self, ask_region=None):
        """Start the control role, or replace it."""
        if self.role:
            await self.role.stop()
        server, role = self.server, Role()
        if self.is_cluster:
            role.view, role.life = server.view, server.tables
            self.calls = ClusterCalls(server.partition_calls)
        else:
            role.view, role.life = NoStorageNodes(), server.life
            self.calls = LocalCalls(server.catalog, server.executor, server.streams)
        now = lambda: server.clock.now() + self.skipped
        role.clock = SimpleNamespace(now=now, monotonic=server.clock.monotonic)
        role.store, role.catalog, role.ask_region = server.store, server.catalog, ask_region
        role.leadership = Leadership(server.store)
        role.operations, role.listeners, self.role = {}, {}, role
        role.before_undeletion = []
        add_checks(role, self.calls)
        await role.start()
        return self

    async def skip(self, seconds):
        self.skipped += seconds
        maintenance.skip(seconds)
        await asyncio.sleep(1)

    @property
    def table(self):
        return self.server.catalog.tables["Music"]

    @property
    def problems(self):
        return [each.cause.value for each in self.role.problems]

    async def call(self, operation, **body):
        return await self.execute(operation, TableName="Music", **body)

    async def put(self, items):
        await asyncio.gather(*(self.call("PutItem", Item=each) for each in items))
        await asyncio.sleep(0.5)

    def ask(self, operation="StatorDescribeChecks"):
        answer = self.role.operations[operation]({"TableName": "Music"}, None)
        assert b"secret" not in answer and b"secret".hex().encode() not in answer
        return orjson.loads(answer)["Tables"][0]

    async def until(self, *states):
        async with asyncio.timeout(200):
            while True:
                if (shown := self.ask())["State"] in states:
                    return shown
                await asyncio.sleep(0.05)

    async def check(self):
        self.ask("StatorCheckTable")
        shown = await self.until("IDLE", "UNDECIDED")
        assert shown["State"] == "IDLE", shown
        return shown["LastCheck"]

    def before_calls(self, hook):
        """Await `hook(verb)` before each request of the control role."""
        send = self.calls.send

        async def hooked(table, keys, verb, body):
            await hook(verb)
            return await send(table, keys, verb, body)

        self.calls.send = hooked

    def before_deliveries(self, hook):
        """Await `hook(entries)` before any entries go to an index."""
        for pod in self.server.pods:

            async def hooked(identifier, entries, sent_at, deliver=pod.node.feeder.deliver):
                await hook(entries)
                return await deliver(identifier, entries, sent_at)

            pod.node.feeder.deliver = hooked

    def partitions(self, name=None):
        identifier = (self.table.index(name) or self.table).identifier
        return self.server.view.partitions_of(identifier, 0, HASH_SPACE)

    async def split(self, partition, at, child_id):
        number, body = partition.partition_id, {"at_hash": f"{at:017x}", "child_id": child_id}
        await self.server.ask(self.server.leader(number).node_id, number, OperationCode.SPLIT, body)
        await self.server.until(lambda: self.server.has_leader(child_id))

    def write(self, operations):
        """Change every copy alike, so that no scrub would notice."""
        for each in self.server.pods if self.is_cluster else [self.server]:
            each.store.write(operations, sync=True)

    def spoil(self, name, before, after, stamp=1):
        """Change an index as if an item had changed, which has not."""
        change = index_change(self.table, self.table.index(name), before, after)
        self.write(index_writes([change], stamp))

    def stored(self, identifier, family="items"):
        store = (self.server.pods[0] if self.is_cluster else self.server).store
        return dict(store.cursor(family, place_key(identifier, 0), place_key(identifier + 1, 0)))

    async def assert_right(self):
        def parsed(found):
            return {key: orjson.loads(item_format.payload_of(key, it)) for key, it in found.items()}

        await asyncio.sleep(1)
        table, items = self.table, parsed(self.stored(self.table.identifier)).values()
        local = self.stored(table.identifier, "indexes")
        held = {key: value for key, value in local.items() if local_index_of(key)}
        for each in table.global_indexes:
            held |= self.stored(each.identifier)
        changes = (it for each in items for it in index_changes(table, None, each))
        assert parsed(held) == {each.put_key: each.entry for each in changes}


def faults(check):
    kinds = "Missing", "Ghost", "Stale"
    return +Counter({f"{it['IndexName']} {of}": it[of] for it in check["Indexes"] for of in kinds})


@asynccontextmanager
async def one_process(items=20, body=BODY):
    checked = Checked(Node(clock=LoopClock()))
    await checked.server.create(body)
    await checked.put(map(song, range(items)))
    yield await checked.start()


@asynccontextmanager
async def cluster(items=20, body=BODY, *, is_encrypted=False):
    made = QuietCluster()
    if is_encrypted:
        SealedPods(made)
    async with made:
        checked = Checked(made)
        await made.create_table(**body)
        await checked.put(map(song, range(items)))
        maintenance.skip(SAVE_SECONDS)  # Else a new leader repeats the puts, which repairs entries.
        await asyncio.sleep(0.2)
        yield await checked.start()
        await checked.role.stop()


everywhere = pytest.mark.parametrize("deployed", [one_process, cluster])
