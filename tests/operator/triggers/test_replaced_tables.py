"""A Trigger sends nothing from a table that has replaced its own, until it is edited."""

import asyncio

from stator_operator.kubernetes.conditions import condition_of
from support.deleted_tables.replacing import replace_table
from trigger_shop import in_a_shop


async def pauses_until_an_edit(shop, is_new_pool):
    await shop.put_table()
    shop.apply()
    before = await shop.says("Active")
    if is_new_pool:
        await shop.music.service.delete(before["uuid"])
    await replace_table(shop.cluster)
    await shop.write(1)

    status = await shop.says("Suspended")
    await asyncio.sleep(5)
    assert "replaced" in condition_of(await shop.look(), "Ready")["message"]
    assert shop.function.events == [] and (is_new_pool or status["uuid"] == before["uuid"])
    shop.apply(batchSize=7)
    await shop.says("Active")
    await shop.music.has_taken(1)


@in_a_shop
async def test_it_pauses_on_a_table_that_replaces_its_own(shop):
    await pauses_until_an_edit(shop, is_new_pool=False)


@in_a_shop
async def test_it_pauses_on_such_a_table_of_a_pool_that_lacks_its_mapping(shop):
    await pauses_until_an_edit(shop, is_new_pool=True)


@in_a_shop
async def test_a_new_one_sends_from_such_a_table(shop):
    await shop.put_table()
    await replace_table(shop.cluster)
    shop.apply()
    await shop.says("Active")
    await shop.write(1)
    await shop.music.has_taken(1)
