"""A transaction that meets the loss is whole, or listed."""

import asyncio
import contextlib
import itertools
import json

import pytest

from simulation.product.client import Failed
from simulation.product.stories import KEYS, also
from simulation.quorum_recovery.losing import POOL, TABLES

pytestmark = pytest.mark.long

CASES = [(POOL, 0.31, 0), (POOL, 0.4, 0.02), (TABLES, 0.33, 0), (TABLES, 0.37, 0.02)]
MORE = [
    also(nodes, 0.3 + step / 300, lag)
    for nodes in (POOL, TABLES)
    for step in range(6)
    for lag in (0, 0.01)
]


@pytest.mark.parametrize("nodes, seconds, lag", CASES + MORE)
def test_each_transaction_is_whole_or_listed(follow, nodes, seconds, lag):
    """With a `lag`, one of the survivor's partitions misses its last entries."""

    async def story(pool):
        for name in ("Before", "Music", "Then"):  # The least key, and so the primary, varies.
            await pool.create(name)
        await pool.spread("Music", 2)
        survivor, *lost = pool.voters_of("Music")[0]
        numbers, acknowledged = itertools.count(), set()

        async def transact(other):
            while True:
                tag = f"t{next(numbers)}"
                items = [("Music", f"{tag} a"), ("Music", f"{tag} b"), (other, f"{tag} c")]
                puts = [
                    {"Put": {"TableName": name, "Item": {"pk": {"S": pk}}}} for name, pk in items
                ]
                with contextlib.suppress(Failed):
                    await pool.client.once(
                        pool.region, "TransactWriteItems", {"TransactItems": puts}
                    )
                    acknowledged.add(tag)

        clients = [asyncio.create_task(transact(other)) for other in ("Before", "Then") * 4]
        await asyncio.sleep(seconds)
        if lag:
            held = [each for each in survivor.replicas if each.state.table.name == "Music"]
            following = min(held, key=lambda hosted: hosted.raft.leads)
            survivor.engine.server.inbound._stalled = [following.partition_id]
            await asyncio.sleep(lag)
        pool.lose(lost)
        for client in clients:
            client.cancel()

        result = await pool.recover()

        found = {}
        for name in ("Before", "Music", "Then"):
            for key in set(await pool.keys(name)) - set(KEYS):
                found.setdefault(key.split()[0], []).append(key)
        keys = (json.loads(item["Key"]) for item in result["DoubtfulItems"] if item["Key"])
        listed = {key["pk"]["S"].split()[0] for key in keys}
        torn = {tag for tag, its in found.items() if len(its) < 3}
        pool.note(f"{len(found)} transactions, torn: {torn}, listed: {listed}")
        assert len(acknowledged) > 20 and torn <= listed and len(listed) < len(found) / 2

    follow(story, nodes)
