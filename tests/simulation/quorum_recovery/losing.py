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
