"""A global table that asks for encryption gets it in every Region, or is refused."""

import asyncio

from stator_node.engine.tables.keys import Keys
from support.encryption.any_keys import AnyKeys
from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    make_strong,
    refusal,
    strongly_linked,
    together,
    until,
    wanting,
)

ENCRYPTED = {"SSESpecification": {"Enabled": True}}


@in_regions
async def test_encryption_is_refused_until_every_region_has_a_key(west, east):
    east.node.life.keys = Keys()
    await linked(west, east)

    said = await refusal(west.call("UpdateTable", **ENCRYPTED))
    assert "Region east has no encryption key. Set spec.encryption" in said
    await asyncio.sleep(2)
    assert (west.table.sse, await west.problems(), await east.problems()) == (None, {}, {})

    east.node.life.keys = AnyKeys()
    await asyncio.sleep(2)
    await west.call("UpdateTable", **ENCRYPTED)
    await until(lambda: east.table.sse)


@in_regions
async def test_a_region_that_has_not_answered_yet_may_have_no_key(west, east):
    await linked(west, east)
    west.cut = {"east"}
    await west.crash()
    await asyncio.sleep(2)

    assert "ServiceUnavailable" in await refusal(west.call("UpdateTable", **ENCRYPTED))
    await west.call("UpdateTable", TableClass="STANDARD_INFREQUENT_ACCESS")


@in_regions
async def test_the_status_names_a_plain_replica_of_a_table_that_asked_earlier(west, east):
    await linked(west, east, **ENCRYPTED)
    east.node.life.keys = Keys()
    await asyncio.sleep(2)

    assert await west.problems() == {"east": "SettingsRefused"}
    assert "east has no encryption key" in str(await west.call("StatorDescribeReplication"))
    await west.call("UpdateTable", SSESpecification={"Enabled": False})
    await asyncio.sleep(2)
    assert await west.problems() == {}


@in_regions
async def test_a_witness_needs_a_key_too_since_its_log_has_the_items(west, east, south):
    south.node.life.keys = Keys()
    await strongly_linked(west, east, south, witness=south)

    assert "Region south has no" in await refusal(west.call("UpdateTable", **ENCRYPTED))


@in_regions
async def test_an_encrypted_table_gets_no_witness_without_a_key(west, east, south):
    south.node.life.keys = Keys()
    await west.create(**ENCRYPTED)
    await make_strong(west, east, south, witness=south)
    await asyncio.sleep(15)

    assert (south.table, await west.problems()) == (None, {"west": "Refused"})


@in_regions
async def test_a_table_that_joins_a_plain_one_stays_encrypted(west, east):
    await west.create()
    await west.put("a")
    await east.create(**ENCRYPTED)

    await wanting(west, east)
    await together(west, east)
    await asyncio.sleep(2)

    assert (west.table.sse is None, east.table.sse is None) == (True, False)
    assert await west.problems() == await east.problems() == {}
