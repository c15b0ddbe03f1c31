"""The payload to the byte, and which keys are one item."""

from __future__ import annotations

import pytest

from stator_core.errors import DynamoDBError, ValidationException
from stator_core.requests.transactions.together import checked_keys
from support.requests.transaction_bodies import delete, item, parsed, put
from support.table_bodies import active, attributes, create_body


def test_the_payload_is_taken_up_to_four_megabytes():
    puts = [put(item(pk=f"{number:x}", a="x" * (2**18 - 4))) for number in range(16)]

    assert len(parsed(*puts).writes) == 16
    with pytest.raises(ValidationException, match=r"Payload Size: 4194305$"):
        parsed(*puts, put(item(a="")))


def test_a_number_is_one_key_however_it_is_written():
    table = active(create_body(AttributeDefinitions=attributes(pk="N")))
    writes = parsed(put(item(pk=44)), delete({"pk": {"N": "0044.00"}})).writes

    with pytest.raises(ValidationException, match="multiple operations on one item"):
        checked_keys(writes, [table, table])


def test_of_several_writes_that_do_not_fit_only_the_first_is_named():
    table = active(create_body(AttributeDefinitions=attributes(pk="N")))
    writes = parsed(put(item(pk=1)), put(item(pk="a")), delete({"pk": {"S": "b"}})).writes

    with pytest.raises(DynamoDBError) as cancelled:
        checked_keys(writes, [table] * 3)

    reasons = cancelled.value.members["CancellationReasons"]
    assert [each["Code"] for each in reasons] == ["None", "ValidationError", "None"]
