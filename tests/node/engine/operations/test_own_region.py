"""A request for another Region's table never reaches the table of that name here."""

from types import SimpleNamespace

import pytest

from stator_core.errors import AccessDeniedException, ResourceNotFoundException
from stator_node.engine.operations.own_region import OwnRegion
from stator_node.interfaces import Caller
from support.engine.scripted_links import music

TABLE, ACCOUNT = music(), "1" * 12
FOREIGN = TABLE.arn.replace("us-east-1", "eu-west-1")


def passed_on(operation, body):
    echo = SimpleNamespace(operations=frozenset(), execute=lambda _operation, body, _caller: body)
    stage = OwnRegion(echo, lambda: {"Music": TABLE}, ACCOUNT)
    return stage.execute(operation, body, Caller("key", ACCOUNT, "us-east-1"))


@pytest.mark.parametrize("name", ["Music", TABLE.arn, None, 7])
def test_its_own_tables_and_invalid_names_are_left_to_the_operation(name):
    assert passed_on("GetItem", {"TableName": name}) == {"TableName": name}


@pytest.mark.parametrize(
    "operation, body, error",
    [
        ("PutItem", {"TableName": FOREIGN}, ResourceNotFoundException),
        ("PutItem", {"TableName": TABLE.arn.replace(ACCOUNT, "2" * 12)}, AccessDeniedException),
        # A batch ignores TableName, so that member must not spare it the check.
        (
            "BatchWriteItem",
            {"TableName": "Music", "RequestItems": {FOREIGN: []}},
            ResourceNotFoundException,
        ),
    ],
)
def test_a_foreign_arn_is_refused(operation, body, error):
    with pytest.raises(error):
        passed_on(operation, body)
