"""Stories in the whole product, in which a pool loses its quorum and a person recovers it."""

import asyncio
import contextlib

import pytest

from simulation.product import limits
from simulation.product.judge.revisions import ShownStatuses
from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.stories import SMALL_STEPS, Pool

# With three nodes the system partition is lost too. With nine, no two can take its majority.
POOL, TABLES = 3, 9
both_scopes = pytest.mark.parametrize("nodes", [POOL, TABLES], ids=["pool", "tables"])


class LosingPool(Pool):
    def lose(self, lost):
        for node in lost:
            node.lose()

    def add_nodes(self, zones):
        for zone in zones:
            self.region.add("node", zone)

    @contextlib.contextmanager
    def missed_by_the_survivor_of(self, name):
        with (survivor := self.holders(name)[-1]).down():
            yield survivor
            self.lose(self.holders(name))

    async def planned(self, **members):
        """Return the plan, once the lost nodes are no longer taken to run."""
        await asyncio.sleep(6)
        self.allow_time()
        return await self.ask("StatorDescribeQuorumLoss", **members)

    async def confirm(self, zones=("z1", "z2", "z3"), **members):
        """A new pool gets a node in each of the zones."""
        plan = await self.planned(**members)
        await self.ask("StatorRecoverQuorum", PlanId=plan["PlanId"], **members)
        self.add_nodes(zones if plan["Scope"] == "POOL" else ())
        self.statuses = ShownStatuses()  # The new tables are not those that the judge has seen.
        return plan["PlanId"]

    async def until_state(self, plan_id, state, text=""):
        while True:
            for process in self.region.processes("gateway", "supervisor"):
                process.may_end = True  # A later incarnation makes them start again.
            status = await self.ask("StatorRecoverQuorum", PlanId=plan_id)
            if status["State"] == state and text in status.get("Message", ""):
                return status
            assert status["State"] == "COPYING", status
            await self.client.wait(f"the recovery is {status}")

    async def recover(self, **members):
        """Return the result, once the gateways have joined the pool that serves."""
        status = await self.until_state(await self.confirm(**members), "RECOVERED")
        await self.until_joined()
        return status

    async def until_joined(self):
        for process in self.region.processes("gateway"):
            process.may_end = True
        await asyncio.sleep(4)

    def wish(self, plan_id, action):
        return self.ask("StatorRecoverQuorum", PlanId=plan_id, Action=action)

    def voters_of(self, name):
        """Return the nodes of each partition of a table or index."""
        groups = {}
        for node in self.holders(name):
            for hosted in node.replicas:
                if hosted.state and hosted.state.descriptor.table_name == name:
                    groups.setdefault(hosted.partition_id, []).append(node)
        return [groups[partition_id] for partition_id in sorted(groups)]

    async def spread(self, name, count):
        """Split a table into so many partitions, and let the planner move them."""
        while len(self.voters_of(name)) < count:
            partitions = (await self.client.command(self.region, "status"))["partitions"]
            for partition in [each for each in partitions if each["table"] == name]:
                subject = str(partition["partition_id"])
                await self.client.command(self.region, "split", subject=subject)
            await asyncio.sleep(2)
        self.allow_time()
        await asyncio.sleep(2 if len(self.region.processes("node")) == POOL else 40)
        self.allow_time()

    async def until_copies(self, count):
        """Wait until every partition of the pool that serves has so many voters."""
        while True:
            status = await self.client.command(self.region, "status")
            voters = [len(each["replicas"]) for each in (*status["partitions"], status["system"])]
            if set(voters) == {count} and not status["moves"]:
                return
            await self.client.wait(f"the partitions have {voters} replicas")

    @contextlib.contextmanager
    def without_supervisor(self):
        """A confirmed recovery then stays sealed, and nothing is copied."""
        with self.region.processes("supervisor")[0].down():
            yield

    def bring_back(self, nodes):
        for node in nodes:
            node.is_lost = False
            node.crash()
        self.region.publish()


def damage(node, name, pk):
    """Spoil the checksum of an item."""
    held = node.store.cursor("items", *replica_of(node, name).state.item_bounds())
    key, stored = next(entry for entry in held if f'"{pk}"'.encode() in entry[1])
    node.store.write([("items", key, stored + b" ")], sync=True)


def data_of(node, identifier=None):
    """Return a node's items and logs, or the items of one table."""
    if identifier is not None:
        bounds = (number.to_bytes(4, "big") for number in (identifier, identifier + 1))
        return list(node.store.cursor("items", *bounds))
    families = "items", "indexes", "log", "transactions", "changes"
    return {family: list(node.store.cursor(family, b"", b"\xff" * 40)) for family in families}


def replica_of(node, name):
    return next(
        hosted
        for hosted in node.replicas
        if hosted.state and hosted.state.descriptor.table_name == name
    )


@pytest.fixture
def follow(tmp_path):
    def run(story, nodes, features=(), **further_limits):
        with limits.in_force(SMALL_STEPS), undisturbed():
            plan = Plan(1, (nodes,), features=features, limits=SMALL_STEPS | further_limits)
            pool = LosingPool(plan, tmp_path, False)
            pool.story = story
            outcome = outcome_of(pool)
        assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])

    return run


@pytest.fixture
def lone_survivor(follow):
    """Run a story that begins when the table Music has lost two of its three nodes."""

    def run(story, nodes, features=(), **table):
        async def after_the_loss(pool):
            await pool.create(**table)
            await asyncio.sleep(2)
            pool.survivor, *pool.lost = pool.holders("Music")
            pool.lose(pool.lost)
            await story(pool)

        follow(after_the_loss, nodes, features)

    return run
