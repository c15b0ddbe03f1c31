"""Each limit's exception, text and reason, to the letter."""

import pytest

from stator_core.engine.throttling.allowance import Limit
from stator_core.engine.throttling.refusals import refusal
from support.table_bodies import active, create_body, provisioned_body

PROVISIONED, ON_DEMAND = active(provisioned_body()), active(create_body())
EXCEEDED = "ProvisionedThroughputExceededException"
TABLE = (
    "The level of configured provisioned throughput for the table was exceeded. Consider increasing"
    " your provisioning level with the UpdateTable API."
)
INDEX = (
    "The level of configured provisioned throughput for one or more global secondary indexes of the"
    " table was exceeded. Consider increasing your provisioning level for the under-provisioned"
    " global secondary indexes with the UpdateTable API"
)
SCALING = (
    "Throughput exceeds the current capacity of your table or index. DynamoDB is automatically"
    " scaling your table or index so please try again shortly. If exceptions persist, check if you"
    " have a hot key: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/"
    "bp-partition-key-design.html"
)
SCALING_INDEX = (
    "Throughput exceeds the current capacity for one or more global secondary indexes. DynamoDB is"
    " automatically scaling your index so please try again shortly."
)
CAP = "Throughput exceeds the maximum OnDemandThroughput configured on table or index"


def told(table, reason):
    limit = next(each for each in Limit if reason.endswith(f"{each}Exceeded"))
    index = "i" if reason.startswith("Index") else None
    resource = table.arn + ("/index/i" if index else "")
    body = refusal(table, index, "Write" in reason, limit).body()
    return body.pop("__type").split("#")[1], body, [{"reason": reason, "resource": resource}]


@pytest.mark.parametrize(
    "reason,text",
    [
        ("TableWriteProvisionedThroughputExceeded", TABLE),
        ("TableReadKeyRangeThroughputExceeded", TABLE),
        ("IndexReadProvisionedThroughputExceeded", TABLE),
        ("IndexWriteProvisionedThroughputExceeded", INDEX),
    ],
)
def test_of_a_provisioned_table(reason, text) -> None:
    name, body, reasons = told(PROVISIONED, reason)

    assert (name, body) == (EXCEEDED, {"message": text, "ThrottlingReasons": reasons})


@pytest.mark.parametrize(
    "reason,text",
    [
        ("TableWriteKeyRangeThroughputExceeded", SCALING),
        ("IndexWriteKeyRangeThroughputExceeded", SCALING_INDEX),
        ("TableReadMaxOnDemandThroughputExceeded", CAP),
        ("IndexWriteMaxOnDemandThroughputExceeded", CAP),
        ("TableReadAccountLimitExceeded", SCALING),
    ],
)
def test_on_demand(reason, text) -> None:
    name, body, reasons = told(ON_DEMAND, reason)

    assert (name, body) == ("ThrottlingException", {"message": text, "throttlingReasons": reasons})


def test_a_hot_read_on_demand_has_no_reason() -> None:
    assert told(ON_DEMAND, "TableReadKeyRangeThroughputExceeded")[1] == {"message": SCALING}


def test_the_accounts_quota() -> None:
    name, body, reasons = told(PROVISIONED, "TableWriteAccountLimitExceeded")

    assert (name, body["ThrottlingReasons"]) == ("RequestLimitExceeded", reasons)
