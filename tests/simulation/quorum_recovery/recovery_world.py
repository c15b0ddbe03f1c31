"""A simulated pool with clients, whose machines a test stops and starts."""

from __future__ import annotations

import json
from contextlib import contextmanager

from simulation.cluster_observer import ClusterObserver
from simulation.cluster_world import CONSOLE, Shape
from simulation.control.control_world import CALLER, ControlWorld
from stator_core.engine.partitions.descriptor import Role
from stator_core.errors import DynamoDBError
from stator_core.model.formats.transaction_format import DECISION, LOCK, bounds
from stator_core.raft.settings import Settings
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.reports import cover_all_hashes, identifiers_of
from stator_node.engine.routing.router import ClusterRouter
from stator_node.pending import answer_to

TABLE = "Music"
INDEX = {
    "IndexName": "by-g",
    "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


class NoObserver(ClusterObserver):
    """A volume that is put back forks a log, which the checkers of Raft would report."""

    def saw(self, *_, **__):
        pass

    begun = merged = saw


class RecoveryWorld(ControlWorld):
    """Supervisors s1 and s2, the gateway c1, and nodes n1, n2 and so on."""

    def __init__(self, seed, nodes, settings):
        super().__init__(seed, Shape(nodes, settings=settings), gateways=1)
        self.observer, self.on_client = NoObserver(), self._add_router

    def _add_router(self, gateway):
        links = gateway.view.links
        calls = PartitionCalls(gateway.view, links.clock, links.chance)
        others = gateway.remote.operations()
        self.router = ClusterRouter(gateway.view, calls, others)

    async def execute(self, operation, **body):
        return json.loads(await answer_to(self.router.execute(operation, body, CALLER)) or b"{}")

    def ask(self, operation, **body):
        """Raises DynamoDBError."""
        return self.do("c1", lambda _: self.execute(operation, **body), 120)

    def create_table(self, name=TABLE, *, has_index=False, **members):
        names = ("pk", "g") if has_index else ("pk",)
        self.ask(
            "CreateTable",
            TableName=name,
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": it, "AttributeType": "S"} for it in names],
            BillingMode="PAY_PER_REQUEST",
            **({"GlobalSecondaryIndexes": [INDEX]} if has_index else {}) | members,
        )
        self.until(lambda: self.leader.catalog.tables[name].status == "ACTIVE")
        self.run(0.5)

    def put(self, *keys, table=TABLE):
        for key in keys:
            self.ask("PutItem", TableName=table, Item=item_of(key))

    def scan(self, table=TABLE, **members):
        found, members = [], members or {"ConsistentRead": True}
        while True:
            page = self.ask("Scan", TableName=table, **members)
            found += [each["pk"]["S"] for each in page["Items"]]
            if "LastEvaluatedKey" not in page:
                return sorted(found)
            members["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    def stop(self, *names):
        for name in names:
            if self.world.nodes[name].running:
                self.world.nodes[name].cut_power()

    def start(self, *names):
        for name in names:
            if not self.world.nodes[name].running:
                self.world.nodes[name].start()

    def lose(self, *names):
        """Stop these machines, heal the network, and wait until their silence is noticed."""
        self.stop(*names)
        self.world.network.heal()
        self.run(6)

    def node(self, name):
        return self.world.nodes[name].product

    def until(self, is_so, seconds=60, why=str):
        for _ in range(4 * seconds):
            if is_so():
                return
            self.run(0.25)
        raise AssertionError(f"not so after {seconds} s: {why()}")

    def until_whole(self):
        self.until(lambda: not self._why_not_whole(), 50, self._why_not_whole)

    def _why_not_whole(self):
        """Empty once each hash has three equal replicas, and no other replica or lock is left."""
        if why := self.why_not_calm():
            return why
        groups = {}
        for node, hosted in self.hosted():
            if hosted.state is None or hosted.rebuilding or hosted.state.frozen_for:
                return f"partition {hosted.partition_id} on {node.name} is not whole"
            store = node.product.host.store
            if any(store.cursor("transactions", *bounds(it)).take(1) for it in (LOCK, DECISION)):
                return f"{node.name} has an open transaction"
            items = list(store.cursor("items", *hosted.state.item_bounds()))
            groups.setdefault(hosted.state.descriptor, []).append(items)
        for each, copies in groups.items():
            if copies != copies[:1] * 3 or [it.role for it in each.replicas] != [Role.VOTER] * 3:
                return f"{each} lacks three equal copies: {self.leader.supervisor.reasons}"
        for table in self.leader.catalog.tables.values():
            for identifier in identifiers_of(table):
                ranges = sorted(it.range for it in groups if it.table_identifier == identifier)
                if not cover_all_hashes(ranges):
                    return f"{identifier} of {table.name} has the ranges {ranges}"
        return ""

    def error_of(self, operation, **body):
        try:
            self.ask(operation, **body)
        except DynamoDBError as error:
            return f"{error.name()}: {error.message}"
        return ""


def item_of(key):
    return {"pk": {"S": key}, "g": {"S": key}}


@contextmanager
def pool_of(seed=0, nodes=3, settings=None, **table):
    """Start a pool that has one empty table."""
    pool = RecoveryWorld(seed, nodes, settings or Settings())
    try:
        pool.stop(CONSOLE)  # It would reach both sides of every network partition.
        pool.calm_down()
        pool.create_table(**table)
        yield pool
    finally:
        pool.world.end()
