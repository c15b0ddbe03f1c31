"""A pool's restore from the archive of an earlier release."""

from stator_core.features.triggers.dead_letters import SHARED
from stator_node.migrations.archived_kinds import EARLIER_KINDS
from stator_node.roles.archived_records import ArchivedRecords
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.one_node import table_body


@in_virtual_time
async def test_the_dead_letters_of_0_5_0_are_marked_in_a_later_try_and_never_a_namesake():
    old = await ArchivedPool().make("Ann", "Bob")
    old.kinds["dead-letters"] = ArchivedRecords(lambda: {"Bob": {"version": 1}}, len, lambda _: {})
    pool = await old.lose()
    pool.kinds |= EARLIER_KINDS
    await pool.ask(ClientToken="one")
    [name] = old.names(f"{old.tables['Bob'].archive_timeline}/slices/")
    content = pool.archive.objects.pop(name)
    assert (await pool.restore_all())["Status"] == "FAILED"
    pool.archive.objects[name] = content
    await pool.process.create(table_body("Bob"))
    assert (await pool.restore_all("two"))["Status"] == "FAILED"
    assert pool.tables["Bob"].letters_of is None

    await pool.call("DeleteTable", TableName="Bob")
    await pool.until(lambda: "Bob" not in pool.tables)
    assert (await pool.restore_all("three"))["Status"] == "COMPLETED"
    assert (pool.tables["Ann"].letters_of, pool.tables["Bob"].letters_of) == (None, SHARED)
