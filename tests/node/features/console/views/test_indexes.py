"""Adding and deleting an index."""

from support.blackbox import wait_for, wait_until_active
from support.console.console_tables import HOSTILE, described, page_of


def test_an_index_is_added_with_units_and_deleted_by_the_tables_name(visitor, client, create_table):
    units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    name = create_table(BillingMode="PROVISIONED", ProvisionedThroughput=units)
    here = f"/tables/{name}/indexes"
    assert "This table has no index" in page_of(visitor, here).text

    made = visitor.post(here, name="by-tag", partition=HOSTILE, sort="pk", read=2, write=3)

    assert made.location == here
    wait_until_active(client, name)
    assert f"by-tag Global ACTIVE {HOSTILE} String pk String All" in page_of(visitor, here).text
    assert visitor.post(f"{here}/delete", index="by-tag", confirm="by-tag").status == 400
    assert visitor.post(f"{here}/delete", index="by-tag", confirm=name).location == here
    wait_for(lambda: "GlobalSecondaryIndexes" not in described(client, name) or None, "no index")
