"""What a pool takes while it is being restored."""

import pytest

from stator_core.errors import DynamoDBError, ServiceUnavailable
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.one_node import CALLER, table_body


async def lost_pool():
    old = await ArchivedPool().make("Ann", "Bob")
    old.iam("CreateUser", UserName="teller")
    return await old.lose()


@in_virtual_time
async def test_the_pool_takes_no_change_until_its_first_table_serves():
    pool = await lost_pool()
    owner = (await pool.ask(ClientToken="one"))["Owner"]
    free = pool.hold_slices()
    assert "being restored with its pool" in await refusal_to_create(pool, "Bob")
    assert f"stator archive cancel {owner}" in await refusal_to_create(pool, "Other")
    assert "is being restored here" in await pool.refusal("StatorRestoreAll", Owner="0" * 32)
    await pool.restart()
    for operation in ("iam:CreateUser", "PutResourcePolicy", "StatorUndeleteTable"):
        with pytest.raises(ServiceUnavailable, match="until its first table serves"):
            pool.gate.check_operation(operation)
    for operation in ("StatorDescribePool", "ListTables", "iam:GetUser", "StatorRestoreAll"):
        pool.gate.check_operation(operation)

    free.set()
    await pool.until(lambda: pool.users)
    pool.gate.check_operation("iam:CreateUser")
    await pool.process.create(table_body("Other"))
    assert (await pool.restore_all())["Status"] == "COMPLETED"


async def refusal_to_create(pool, name):
    with pytest.raises(DynamoDBError) as raised:
        pool.process.life.carry_out("CreateTable", table_body(name), CALLER)
    return raised.value.message


@in_virtual_time
async def test_a_cancelled_restore_lets_a_person_clear_up_before_it_has_ended():
    pool = await lost_pool()
    await pool.ask(ClientToken="one")

    assert (await pool.ask(Cancel=True))["Status"] == "IN_PROGRESS"
    pool.gate.check_operation("StatorPurgeTable")
