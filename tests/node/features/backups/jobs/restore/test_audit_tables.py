"""A pool that audits to a table is restored, whichever of the two has that table."""

from functools import partial

import pytest

from stator_core.errors import ResourceInUseException
from stator_core.model.tables.table import ResourcePolicy
from stator_node.features.access.audit.table import _DEFINITION
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.one_node import CALLER

AUDIT = _DEFINITION | {"TableName": "audit"}
POLICY = ResourcePolicy("{}", "1")
TEXT = {"S": "x"}


async def lost_pool():
    old = await ArchivedPool().make("Ann")
    await old.process.create(AUDIT)
    old.process.life.save(old.tables["audit"].changed(policies=(POLICY,)))
    return old, await old.lose()


@in_virtual_time
async def test_the_new_audit_table_stays_and_gets_the_old_policy():
    old, pool = await lost_pool()
    await pool.process.create(AUDIT)

    shown = await pool.restore_all(AllowEmpty=True)

    assert (shown["Status"], await pool.keys("Ann")) == ("COMPLETED", ["first"])
    assert f"--table-id {old.tables['audit'].table_id}" in shown["Warnings"][-1]
    assert pool.tables["audit"].policies == (POLICY,)


@in_virtual_time
async def test_during_the_restore_the_audit_makes_its_table_unless_that_is_being_restored():
    _, pool = await lost_pool()
    await pool.ask(ClientToken="one", AllowEmpty=True)
    create = partial(pool.process.life.carry_out, "CreateTable", caller=CALLER)

    create(AUDIT | {"TableName": "renamed"})
    with pytest.raises(ResourceInUseException):
        create(AUDIT)

    assert (await pool.restore_all())["Status"] == "COMPLETED"
    assert pool.tables["audit"].policies == (POLICY,)


@in_virtual_time
async def test_one_that_the_audit_has_made_since_the_last_try_stays_too():
    old = await ArchivedPool().make("Ann")
    await old.process.create(AUDIT)
    old.process.life.save(old.tables["audit"].changed(policies=(POLICY,)))
    wish = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    await old.call("PutItem", TableName="audit", Item={"tableName": TEXT, "moment": TEXT})
    await old.call("UpdateContinuousBackups", TableName="audit", **wish)
    pool = await old.lose()
    await pool.ask(ClientToken="one")
    for name in pool.names(f"{old.tables['audit'].archive_timeline}/slices/"):
        del pool.archive.objects[name]
    assert (await pool.restore_all())["Status"] == "FAILED"
    await pool.process.create(AUDIT)

    assert (await pool.restore_all("two"))["Status"] == "COMPLETED"
    assert pool.tables["audit"].policies == (POLICY,)


@in_virtual_time
async def test_a_restore_that_left_only_this_table_is_not_taken_up_amid_another_pool_s():
    old, pool = await lost_pool()
    other = await ArchivedPool(old.process.object_store).make("Bob")
    await other.lose()
    first = {"Owner": old.owner, "AllowEmpty": True}
    await pool.ask(ClientToken="one", **first)
    for name in pool.names(f"{old.tables['Ann'].archive_timeline}/slices/"):
        del pool.archive.objects[name]
    assert (await pool.restore_all(**first))["Status"] == "FAILED"
    await pool.until(lambda: list(pool.tables) == ["audit"])
    await pool.ask(ClientToken="two", Owner=other.owner)

    assert "is being restored here" in await pool.refusal("StatorRestoreAll", **first)

    assert (await pool.restore_all("two", Owner=other.owner))["Status"] == "COMPLETED"
