"""The wider rules hold for translated bodies, and for nobody else."""

from __future__ import annotations

import pytest

from stator_core.errors import ValidationException
from stator_core.model.expressions.translated import Translated, from_gateway
from stator_core.requests.items import update_item
from stator_core.requests.ranges import scan

BODY = {"TableName": "Music", "ExpressionAttributeNames": {"#_0": "a"}}


@pytest.mark.parametrize(
    "parse,members",
    [
        (scan.parse, {"FilterExpression": "b = attribute_exists(#_0)"}),
        (scan.parse, {"ProjectionExpression": "#_0".ljust(5000)}),
        (update_item.parse, {"Key": {}, "UpdateExpression": "REMOVE #_0".ljust(5000)}),
    ],
)
def test_a_client_is_refused_what_a_statement_has_just_had_compiled(parse, members):
    parse(Translated(BODY | members))

    with pytest.raises(ValidationException, match=r"Invalid \w+Expression"):
        parse(BODY | members)


def test_a_node_knows_a_translated_body_by_its_placeholders():
    assert type(from_gateway(BODY)) is Translated
    for values in (None, {}, 7, {":v": {"N": "1"}}):
        assert type(from_gateway({"ExpressionAttributeValues": values})) is dict
