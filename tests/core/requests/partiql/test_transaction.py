"""When two ExecuteTransactions count as the same, and which statements name the same item."""

import pytest

from stator_core.errors import ValidationException
from stator_core.requests.partiql.plans import Plans
from stator_core.requests.partiql.transaction import Transaction
from support.requests.statements import asked, serving

DELETE = "DELETE FROM Indexed WHERE pk = 'a' AND sk = ?"


def transaction(*statements):
    return Transaction(
        {"TransactStatements": [*statements], "ClientRequestToken": "t"}, Plans(serving)
    )


@pytest.mark.parametrize(
    "other",
    [
        asked(DELETE, 2),
        asked(DELETE.replace("'a'", "'b'"), 1),
        asked(DELETE, 1, ReturnValuesOnConditionCheckFailure="ALL_OLD"),
    ],
)
def test_a_request_that_differs_in_any_value_is_no_repeat(other):
    first, again, changed = (
        transaction(each).token("1" * 12) for each in (asked(DELETE, 1), asked(DELETE, 1), other)
    )

    assert first == again != changed


def test_one_key_in_two_spellings_is_one_item():
    insert = asked("INSERT INTO Indexed VALUE {'sk': 1.0e1, 'pk': 'a'}")

    assert len(transaction(insert, asked(DELETE, 1)).actions) == 2
    with pytest.raises(ValidationException, match="multiple operations on one item"):
        transaction(insert, asked(DELETE, 10))
