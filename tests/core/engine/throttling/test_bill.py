"""A transaction is throttled as a whole, and never by its own cost."""

from support.capacity.metered import (
    NAMES,
    TABLE,
    on_both,
    provisioned,
    sized,
    use_up_reads,
)
from support.engine.two_tables import at, codes_of, put
from support.table_bodies import create_body


@on_both
async def test_throttling_cancels_transactions_and_fails_single_statements(served):
    await served.create(provisioned())
    await served.create(create_body(TableName="Other"))
    await use_up_reads(served)
    gets = [{"Get": at("Other")}, {"Get": at(TABLE)}]
    inserts = [{"Statement": f"INSERT INTO {to} VALUE {{'pk': 'b'}}"} for to in ("Other", TABLE)]

    written = served.call("TransactWriteItems", TransactItems=[put("Other"), put(TABLE)])
    assert await codes_of(written) == ["None", "ProvisionedThroughputExceeded"]
    read = served.call("TransactGetItems", TransactItems=gets)
    assert await codes_of(read) == ["None", "ProvisionedThroughputExceeded"]
    assert await served.get(table="Other", ConsistentRead=True) == {}
    batch = await served.call("BatchExecuteStatement", Statements=inserts)
    codes = [each.get("Error", {}).get("Code") for each in batch["Responses"]]
    assert codes == [None, "ProvisionedThroughputExceeded"]


@on_both
async def test_a_transaction_or_a_scan_that_costs_more_than_can_be_saved_still_ends(served):
    await served.create(provisioned())
    await served.split(TABLE)
    puts = [{"Put": {"TableName": TABLE, "Item": sized(name, 120)}} for name in NAMES]

    await served.call("TransactWriteItems", TransactItems=puts)
    await served.pass_()
    page = await served.call("Scan", TableName=TABLE, ConsistentRead=True, Select="COUNT")

    assert page["Count"] == len(NAMES)
