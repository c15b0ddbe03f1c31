"""What a survivor's time promises, and which locked items are named."""

import json
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest

from simulation.quorum_recovery.recovery_world import item_of, pool_of
from stator_core.model.formats.transaction_format import LOCK, bounds
from stator_node.engine.quorum_recovery.surveying import next_identifier, recorded_key
from stator_node.pending import Tasks, answer_to
from support.one_node import CALLER
from support.table_bodies import active, create_body


@pytest.mark.long
def test_a_survivor_that_was_cut_off_amid_a_transaction_names_its_time_and_its_locked_item():
    with pool_of() as pool:
        pool.create_table("Other")
        puts = [{"Put": {"TableName": name, "Item": item_of("t")}} for name in ("Music", "Other")]
        loop, network = pool.world.nodes["c1"].loop, pool.world.network
        (survivor,) = (at for at, it in pool.hosted() if it.partition_id == 2 and it.raft.leads)
        host, others = survivor.product.host, sorted({"n1", "n2", "n3"} - {survivor.name})
        write = pool.execute("TransactWriteItems", TransactItems=puts)
        loop.call_soon(lambda: Tasks().start(write))
        assert pool.run(1, until=lambda: host.store.cursor("transactions", *bounds(LOCK)).take(1))
        network.isolate(survivor.name)
        cut_at = host.clock.now()
        pool.run(12)
        pool.lose(*others)

        result = pool.recover()

        since = {each["Name"]: each["MissingSince"] for each in result["Tables"]}
        assert cut_at - 0.1 < since["Other"] <= cut_at
        (item,) = result["DoubtfulItems"]
        assert (item["TableName"], json.loads(item["Key"])) == ("Other", {"pk": {"S": "t"}})
        user = replace(CALLER, principal=SimpleNamespace(arn="ann"))
        again = partial(pool.router.execute, "StatorRecoverQuorum", {"PlanId": result["PlanId"]})
        shown = json.loads(pool.do("c1", lambda _: answer_to(again(user)), 120))
        assert shown["DoubtfulItems"] == [{**item, "Key": ""}], "the user may be denied the table"
        pool.run(4)
        assert pool.scan("Other") == pool.scan() == []
        pool.put("t", table="Other")


@pytest.mark.long
def test_a_node_knows_the_next_identifier_of_its_catalog():
    with pool_of() as pool:
        node, found = pool.world.nodes["n1"], []

        async def read():
            found.append(await next_identifier(node.product.host))

        node.loop.call_soon(lambda: Tasks().start(read()))
        pool.until(lambda: found)

        assert found[0] == pool.leader.catalog.next_identifier > 1


def test_no_key_of_an_item_is_recorded_outside_its_tables_own_encryption_key():
    table = active(create_body()).changed(key_name="payments")

    assert recorded_key(table, b"the stored key") == ""
