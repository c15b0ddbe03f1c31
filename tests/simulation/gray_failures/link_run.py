"""One seed: links are cut for a long time, and what is promised must hold while they are.

Other runs mend their faults after a moment, and check afterwards. Here the cluster first goes
quiet, then loses links, and must have leaders before any client asks. Then clients come. The plot,
which is the seed's remainder, says which links are cut. Times are seconds of the world.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import random
from collections import Counter

import orjson

from simulation import cluster_checks, cluster_run
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.promise import PromiseBroken
from simulation.transactions.bank_world import BankWorld
from simulation.workloads import FOLLOWED, TABLES, Key, execute
from stator_core.errors import DynamoDBError
from stator_core.problems import Cause
from stator_core.raft.settings import Settings

PLOTS = ("one link", "cannot call", "alone", "gateway", "anything")
NOTICED_SECONDS = 3.5
LEADER_SECONDS = 10.0
SERVED_SECONDS = 5.0
AGE_SECONDS = 5.0
BUSY_SECONDS = 7.0
ROUND_SECONDS = 0.5
TRANSFERS = ({"transfer": 1}, 0.3)
INDEX = FOLLOWED.global_indexes[0]


class Run:
    def __init__(self, seed: int) -> None:
        self.plot = PLOTS[seed % len(PLOTS)]
        self.chance = random.Random(f"links {seed}")
        shape = Shape(gateways=2, parts=3, settings=Settings(quiesce_after=300))
        self.cluster = ClusterWorld(seed, shape, TABLES)
        self.world, self.network = self.cluster.world, self.cluster.world.network
        self.bank = BankWorld(self.cluster)
        self.nodes = list(self.cluster.identities)
        # One key in each partition of the table with the index.
        candidates = (Key("beat", "register", FOLLOWED, f"beat-{n}") for n in range(20))
        self.keys = list({key.place * 3 >> 64: key for key in candidates}.values())
        self.written: dict[Key, list[float]] = {key: [] for key in self.keys}  # when, by number
        self.counts: Counter[str] = Counter()
        self.cut_at = 0.0

    @property
    def now(self) -> float:
        return self.world.now / 1e9

    def __call__(self) -> Counter[str]:
        self.begin()
        self.cut()
        if self.plot == "alone":
            self.serve()  # At once: the first seconds count for the age of reads.
        else:
            self.cluster.run(NOTICED_SECONDS)
            if self.has_majority():
                self.bank.need(self._why_not_led, LEADER_SECONDS - NOTICED_SECONDS)
                self.serve()
        self._check_problems()
        self.network.heal()
        self.bank.need(lambda: "a cut is still reported" if self.reporting() else "", 6.0)
        self.cluster.run(1.0)  # A gateway may still be sending a put whose client was cancelled.
        for key in self.keys:
            self.complete(self._delete(key))
        self.bank.close()
        return self.counts

    def begin(self) -> None:
        """Until the keys have items, and every partition is quiet."""
        self.bank.open()
        for key in self.keys:
            self.complete(self.write(CONSOLE, key))
        self.bank.need(self._why_not_quiet)

    def complete(self, work):
        task = self.bank.start(CONSOLE, work)
        self.bank.need(lambda: "" if task.done() else "the console gets no answer")

    def _why_not_quiet(self) -> str:
        is_quiet = all(hosted.raft.quiesced for _, hosted in self.cluster.hosted())
        return cluster_checks.why_not_calm(self.cluster) or ("" if is_quiet else "it is not quiet")

    # Cuts.

    def cut(self) -> None:
        self.cut_at = self.now
        chance, nodes = self.chance, self.nodes
        if self.plot == "one link":
            hurt = self._leader_of_index()
            self._cut_somehow(hurt, chance.choice([each for each in nodes if each != hurt]))
        elif self.plot == "cannot call":
            hurt = chance.choice(nodes)
            for other in nodes:
                self.network.block_calls(hurt, other)
        elif self.plot == "alone":  # It is the one in the zone of the gateway that reads.
            for other in nodes[1:]:
                self._cut_somehow(nodes[0], other)
        elif self.plot == "gateway":
            self.network.cut("g2", chance.choice(nodes))
        else:
            for pair in itertools.combinations(nodes, 2):
                if chance.random() < 0.6:
                    self._cut_somehow(*pair)

    def _cut_somehow(self, *pair: str) -> None:
        one, other = self.chance.sample(pair, 2)
        if self.plot != "alone" and self.chance.random() < 0.5:
            self.network.block_calls(one, other)
        else:
            self.network.cut(one, other, both=self.chance.random() < 0.5)

    def _leader_of_index(self) -> str:
        return next(
            node.name
            for node, hosted in self.cluster.hosted()
            if hosted.raft.leads and hosted.state.is_of_index
        )

    def _whole_links(self) -> int:
        can_call = self.network.can_call
        pairs = itertools.combinations(self.nodes, 2)
        return sum(can_call(one, other) and can_call(other, one) for one, other in pairs)

    def has_majority(self) -> bool:
        return self._whole_links() > 0

    # Promises.

    def _why_not_led(self) -> str:
        for partition_id, replicas in cluster_checks.replicas_of(self.cluster).items():
            term = max(hosted.raft.term for _, hosted in replicas)
            if not any(each.may_propose and each.raft.term == term for _, each in replicas):
                return f"partition {partition_id} has no leader"
        return ""

    def serve(self) -> None:
        """g2 writes and g1 reads. With one link cut at most, indexes and transactions go on."""
        is_one_cut = self._whole_links() >= 2
        tasks = [self.bank.start("g2", self._write_on(key)) for key in self.keys]
        tasks.append(self.bank.start("g1", self.read_on(with_index=is_one_cut)))
        if is_one_cut:
            self.bank.admit({"g1": [TRANSFERS]})
        self.cluster.run(BUSY_SECONDS)
        self.bank.clients = {}
        for task in tasks:
            task.remove_done_callback(asyncio.Task.result)
            task.cancel()
        if self.cluster.gateways["g1"].view.old_reads:
            raise PromiseBroken("old items were served though a current replica was in reach")
        if is_one_cut:
            self.world.nodes["g1"].down_for(0.1)  # It may leave locks behind.
            self.bank.need(self.bank._what_is_left, 4.0)

    async def write(self, gateway: str, key: Key, padding: str = "") -> None:
        times = self.written[key]
        item = {**key.attributes, "value": {"S": key.pk}, "number": {"N": str(len(times))}}
        item |= {"padding": {"S": padding}} if padding else {}
        await self._insist(gateway, "PutItem", {"Item": item})
        times.append(self.now)
        self.counts["writes"] += 1

    async def _delete(self, key: Key) -> None:
        await self._insist(CONSOLE, "DeleteItem", {"Key": key.attributes})

    async def _insist(self, gateway: str, operation: str, body) -> None:
        while True:
            with contextlib.suppress(DynamoDBError):
                await self.ask(gateway, operation, body)
                return
            await asyncio.sleep(0.1)

    async def ask(self, gateway: str, operation: str, body):
        named = {"TableName": FOLLOWED.name, **body}
        return orjson.loads(await execute(self.cluster.gateways[gateway], operation, named))

    async def _write_on(self, key: Key) -> None:
        while True:
            seconds = max(self.cut_at + SERVED_SECONDS - self.now, 1.0)
            try:
                await asyncio.wait_for(self.write("g2", key), seconds)
            except TimeoutError:
                raise PromiseBroken(f"{key.pk} takes no write") from None
            await asyncio.sleep(ROUND_SECONDS)

    async def read_on(self, *, with_index: bool) -> None:
        while True:
            await asyncio.sleep(ROUND_SECONDS)
            began = self.now
            for how, items in (await self.read("g1", with_index=with_index)).items():
                for key in self.keys:
                    (item,) = [each for each in items if each["pk"]["S"] == key.pk]
                    newer = self.written[key][int(item["number"]["N"]) + 1 :]
                    if newer and began - newer[0] > AGE_SECONDS:
                        raise PromiseBroken(f"{how} gives an item {began - newer[0]:.1f} s old")
                    self.counts["reads"] += 1

    async def read(self, gateway: str, *, with_index: bool = False):
        """The items of the keys, by each kind of eventual read."""
        found = {"GetItem": [], "Query": []}
        for key in self.keys:
            got = await self.ask(gateway, "GetItem", {"Key": key.attributes})
            found["GetItem"].append(got["Item"])
            values = {"ExpressionAttributeValues": {":pk": {"S": key.pk}}}
            query = {"KeyConditionExpression": "pk = :pk", **values}
            found["Query"] += (await self.ask(gateway, "Query", query))["Items"]
        batch = {"RequestItems": {FOLLOWED.name: {"Keys": [key.attributes for key in self.keys]}}}
        responses = (await self.ask(gateway, "BatchGetItem", batch))["Responses"]
        found["BatchGetItem"] = responses[FOLLOWED.name]
        found["Scan"] = (await self.ask(gateway, "Scan", {}))["Items"]
        if with_index:
            scanned = await self.ask(gateway, "Scan", {"IndexName": INDEX.name})
            found["the index"] = scanned["Items"]
        return found

    def reporting(self) -> dict[str, str]:
        """What each node says of cut links."""
        return {
            node.name: problem.detail
            for node in self.cluster.machines
            for problem in node.product.host.problems
            if problem.cause is Cause.LINK_CUT
        }

    def _check_problems(self) -> None:
        """Each link that is cut is named by the node that cannot call, and no other link is."""
        self.cluster.run(max(0.0, self.cut_at + 8.0 - self.now))
        said = self.reporting()
        for one, other in itertools.permutations(self.nodes, 2):
            is_named = f"cannot call node {other}." in said.get(one, "")
            if is_named == self.network.can_call(one, other):
                raise PromiseBroken(f"the link from {one} to {other} is misreported: {said}")


def run(seed: int) -> Counter[str]:
    """Whatever it raises tells the seed."""
    one = Run(seed)
    with cluster_run.ending(one.world):
        return one()
