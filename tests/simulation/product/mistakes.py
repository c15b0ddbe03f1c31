"""Makes Stator delete a sound table, and then undeletes that table.

`test_mistakes.py` runs this module on a copy of the source that lacks the fix of that mistake.
It prints UNDELETED or SPARED if the table ends with every item, and otherwise the run's journal.
"""

import asyncio
import sys
import tempfile
from pathlib import Path

from simulation.product import limits
from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.steps.regions import cut_off, updates
from simulation.product.stories import INDEXED, KEYS, SMALL_STEPS, Pool, item_of

UNDELETED, SPARED = "the table is deleted and undeleted", "the table is not deleted"
MISTAKE_SECONDS = 20


async def _write_what_no_other_copy_has(pool, name):
    await pool.ask("DeleteItem", name, Key={"pk": {"S": KEYS[0]}})
    await pool.ask("PutItem", name, Item=item_of("new"))


async def _find_every_item(pool, name):
    await asyncio.sleep(MISTAKE_SECONDS)
    pool.allow_time()
    if name not in (await pool.ask("ListTables"))["TableNames"]:
        await pool.ask("StatorUndeleteTable", name)
        pool.counts[UNDELETED] += 1
    await pool.active(name)
    found = (await pool.ask("Scan", name, ConsistentRead=True))["Items"]
    keys = [*KEYS[1:], "new"]
    assert sorted(found, key=lambda it: it["pk"]["S"]) == [*map(item_of, keys)], found
    assert await pool.keys(name, IndexName="by-g") == keys
    await pool.ask("PutItem", name, Item=item_of("later"))


async def give_up_the_other_copy(pool):
    """A replica is being removed when the only other Region is given up."""
    lost, last = pool.regions
    await pool.create(**INDEXED)
    await pool.ask("UpdateTable", "Music", ReplicaUpdates=updates("Create", last))
    await pool.active("Music")
    pool.region = last
    await pool.active("Music")
    with cut_off(pool, lost):
        await _write_what_no_other_copy_has(pool, "Music")
        await pool.ask("DeleteTable", "Music")
        await pool.ask("StatorUpdateReplication", "Music", Action="GIVE_UP", RegionName=lost.name)
        await _find_every_item(pool, "Music")


def main(*sizes):
    with tempfile.TemporaryDirectory() as directory, limits.in_force(SMALL_STEPS), undisturbed():
        pool = Pool(Plan(1, (*map(int, sizes),), limits=SMALL_STEPS), Path(directory), False)
        pool.story = give_up_the_other_copy
        outcome = outcome_of(pool)
    ending = UNDELETED if outcome.counts[UNDELETED] else SPARED
    print("\n".join([*outcome.journal, outcome.failure]) if outcome.failure else ending)


if __name__ == "__main__":
    main(*sys.argv[1:])
