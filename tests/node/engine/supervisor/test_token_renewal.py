"""Client tokens and global indexes begin anew when their partitions have lost their majority."""

import asyncio
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

import pytest

from simulation.deleted_tables import keeping_pool
from simulation.product import stories
from simulation.product.client import Refused
from simulation.product.stories import INDEXED, KEYS, SYSTEM, item_of, transact
from stator_node.engine.supervisor.supervisor import Supervisor

pytestmark = pytest.mark.long
follow = stories.follow


@pytest.fixture
def by_supervisor(monkeypatch):
    """Runs a coroutine function in the latest supervisor that has led."""
    led, run = [], Supervisor.run

    def noted(supervisor):
        led.append((supervisor, asyncio.get_running_loop()))
        return run(supervisor)

    async def call(work):
        (supervisor, loop), tasks = led[-1], []
        loop.call_soon(lambda: tasks.append(loop.create_task(work(supervisor))))
        while not (tasks and tasks[0].done()):  # noqa: ASYNC110  # It runs on another machine.
            await asyncio.sleep(0.05)
        return tasks[0].result()

    monkeypatch.setattr(Supervisor, "run", noted)
    return call


def holders(pool, partition_id):
    nodes = pool.region.processes("node")
    return [node for node in nodes if any(it.partition_id == partition_id for it in node.replicas)]


def first_partition(pool, name):
    states = (each.state for each in pool.holders(name)[0].replicas if each.state)
    return min(it.descriptor.partition_id for it in states if it.descriptor.table_name == name)


def has_open_transactions(pool):
    replicas = [each for node in pool.holders("Music") for each in node.replicas]
    return any(each.commit.open.decisions or each.commit.open.locks for each in replicas)


async def until(pool, is_so, why):
    pool.allow_time()
    while not is_so():
        await pool.client.wait(why)


async def tokens_apart(pool):
    """Return the id of the tokens' partition, once balancing has moved it off the others' nodes."""
    await asyncio.sleep(2)
    home = (await pool.client.command(pool.region, "split", subject="0"))["child_id"]

    def is_apart():
        own, system = holders(pool, home), holders(pool, 0)
        return len(own) == len(system) == 3 and not {*own} & {*system}

    await until(pool, is_apart, "the tokens share nodes with the system partition")
    await pool.create()
    return home


@pytest.mark.parametrize("lost", [2, 3])
def test_tokens_begin_anew_and_their_old_replicas_go_when_they_return(follow, by_supervisor, lost):
    async def story(pool):
        home = await tokens_apart(pool)
        music = pool.holders("Music")
        victims = sorted(holders(pool, home), key=music.__contains__)[:lost]
        assert sum(each in music for each in victims) < 2
        await transact(pool, "first", "used")
        with ExitStack() as away:
            for each in victims:
                away.enter_context(each.down())
            await asyncio.sleep(6)
            assert has_open_transactions(pool)
            await pool.ask("DeleteItem", "Music", Key={"pk": {"S": "first"}})

            given_up = [home] if lost == 2 else []  # Without a survivor nobody knows its id.
            assert await by_supervisor(lambda it: it.renew_tokens(given_up))
            assert await by_supervisor(lambda it: it.renew_tokens(given_up))

            (line,) = (await pool.client.command(pool.region, "status"))["tokens"]
            await transact(pool, "first", "used")  # Its receipt stops the repeat.
            await transact(pool, "second", "new")
            assert {"first", "second"} & {*await pool.keys()} == {"second"}
            await until(pool, lambda: not has_open_transactions(pool), "a transaction is open")
            with pool.region.processes("supervisor")[0].down():
                away.close()
                await asyncio.sleep(5)
                old = [it for each in victims for it in each.replicas if it.partition_id == home]
                assert any(each.raft.leads for each in old)
                with pytest.raises(Refused, match="IdempotentParameterMismatch"):
                    await transact(pool, "third", "new")

        await until(pool, lambda: not holders(pool, home), "the old partition has replicas")

        with pytest.raises(Refused, match="IdempotentParameterMismatch"):
            await transact(pool, "third", "new")
        status = await pool.client.command(pool.region, "status")
        assert [each["partition_id"] for each in status["tokens"]] == [line["partition_id"]]
        assert line["partition_id"] == home + 2  # Music has the one between.

    follow(story, 8)


def test_tokens_begin_anew_twice_on_the_encrypted_nodes_that_had_them(tmp_path, by_supervisor):
    async def story(pool):
        await pool.create()
        home = (await pool.client.command(pool.region, "split", subject="0"))["child_id"]
        for key in ("first", "second"):
            await transact(pool, key, "token")

            assert await by_supervisor(partial(Supervisor.renew_tokens, partition_ids=[home]))

            await asyncio.sleep(3)
            assert (len(holders(pool, home)), len(holders(pool, home + 1))) == (0, 3)
            home += 1

    keeping_pool.follow(story, tmp_path, 3, features=("encryption",))


def test_an_index_without_a_majority_is_filled_anew_under_another_identifier(follow, by_supervisor):
    async def renew_index(supervisor):
        catalog = supervisor._catalog
        table = catalog.tables["Music"]
        (old,) = table.global_indexes
        new = replace(old, identifier=catalog.next_identifier, status="CREATING")
        new = replace(new, backfilling=False, is_filled=False)
        catalog.save(table.changed(global_indexes=(new,), status="UPDATING"))
        supervisor.record_gone([old.identifier])

    async def story(pool):
        await pool.create(**INDEXED)
        old = first_partition(pool, "Music/by-g")
        others = [*pool.holders("Music"), *pool.holders(SYSTEM)]
        first, second, _ = sorted(holders(pool, old), key=others.__contains__)
        with first.down(), second.down():
            await pool.ask("PutItem", "Music", Item=item_of("meanwhile"))
            await asyncio.sleep(6)

            await by_supervisor(renew_index)
            await asyncio.sleep(1)
            pool.region.processes("supervisor")[0].crash()  # The next one resumes the backfill.

            pool.allow_time()
            await pool.active("Music")
            await pool.ask("PutItem", "Music", Item=item_of("next"))
            await pool.until("next", "Scan", "Music", IndexName="by-g")
            assert await pool.keys(IndexName="by-g") == [*KEYS, "meanwhile", "next"]
            assert not holders(pool, old)
        await asyncio.sleep(1)

        await until(pool, lambda: not holders(pool, old), "the old index has replicas")

    follow(story, 8)
