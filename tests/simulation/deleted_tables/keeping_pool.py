"""Stories about kept tables, in the whole product on simulated machines."""

import asyncio

import pytest

from simulation.product import limits
from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.stories import Pool

in_both = pytest.mark.parametrize("nodes", [1, 3], ids=["one process", "three zones"])


class KeepingPool(Pool):
    @property
    def storing(self):
        return self.region.processes("node", "local")

    async def until_kept(self, name="Music"):
        self.allow_time()
        while name in (await self.ask("ListTables"))["TableNames"]:
            await self.client.wait(f"{name} exists")
        return (await self.until(name, "StatorListDeletedTables"))["DeletedTables"][0]

    async def delete(self, name="Music"):
        await self.ask("DeleteTable", name)
        return await self.until_kept(name)

    async def undelete(self, name="Music", target="Music", **patience):
        """Return the notes, once the table is ACTIVE."""
        answer = await self.ask("StatorUndeleteTable", name, TargetTableName=target, **patience)
        await self.active(target)
        return " ".join(answer["Notes"])

    async def cut_power(self):
        self.allow_time()
        for each in self.region.processes():
            each.crash(power=True)
        await asyncio.sleep(3)


def follow(story, directory, *sizes, features=(), **small):
    with limits.in_force(small), undisturbed():
        pool = KeepingPool(Plan(1, sizes, features=features, limits=small), directory, False)
        pool.story = story
        outcome = outcome_of(pool)
    assert not outcome.failure, "\n".join([*outcome.journal[-25:], outcome.failure])
