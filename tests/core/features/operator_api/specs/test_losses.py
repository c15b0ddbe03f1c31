"""What a spec would cost a table, and in which part."""

from itertools import count

import pytest

from stator_core.features.operator_api.specs import losses, parts
from stator_core.features.operator_api.specs.desired_table import parse
from stator_core.requests.tables import create_table
from support.access.access_policies import deny, document
from support.table_bodies import attributes, create_body, index

INDEXED = {
    "AttributeDefinitions": attributes(pk="S", a="S"),
    "GlobalSecondaryIndexes": [index("by-a", "a")],
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}
DENY = {"ResourcePolicy": document(deny("dynamodb:Scan", Principal="*"))}


@pytest.mark.parametrize(
    "had, wanted, lost",
    [
        (INDEXED | STREAM, {}, ["Index:by-a", parts.STREAM]),
        ({}, INDEXED | STREAM | {"DeletionProtectionEnabled": True}, []),
        ({"DeletionProtectionEnabled": True}, {}, [parts.PROTECTION]),
        (DENY, {"ResourcePolicy": {}}, [parts.POLICY]),
        (DENY, {}, []),
        ({"SSESpecification": {"Enabled": True}}, {"SSESpecification": {}}, [parts.KEY]),
    ],
)
def test_a_loss_names_its_part(had, wanted, lost):
    table = create_table.parse(create_body(**had)).table(count(1), "id", 0.0, "us-east-1", "1" * 12)
    desired = parse(create_body(**wanted))

    found = losses.losses(desired, table) + losses.lost_safeguards(desired, table)

    assert list(map(losses.part_of, found)) == lost
