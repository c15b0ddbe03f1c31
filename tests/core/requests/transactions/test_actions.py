"""The errors of single writes, as a transaction tells them."""

from __future__ import annotations

import pytest

from stator_core import errors
from stator_core.requests.transactions.actions import cancelled, reason_of


@pytest.mark.parametrize(
    "error, code, message",
    [
        (errors.ValidationException("Not valid."), "ValidationError", "Not valid."),
        (errors.TransactionConflictException("Held"), "TransactionConflict", "Held"),
        (errors.ThrottlingException("Slow down."), "ThrottlingError", "Slow down."),
        (
            errors.ItemCollectionSizeLimitExceededException("Collection size exceeded."),
            "ItemCollectionSizeLimitExceeded",
            "Collection size exceeded",
        ),
    ],
)
def test_an_error_becomes_a_reason(error, code, message):
    answer = cancelled([None, reason_of(error)]).body()

    assert answer["CancellationReasons"] == [{"Code": "None"}, {"Code": code, "Message": message}]
    assert answer["Message"].endswith(f" reasons [None, {code}]")
