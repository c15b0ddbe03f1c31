"""What a client is told of a resent write, and the attempts of a transaction."""

import pytest

from stator_core.errors import (
    OutcomeUnknown,
    ServiceUnavailable,
    TransactionCanceledException,
    ValidationException,
)
from stator_node.engine.operations.invoked import answer_of
from stator_node.pending import failed
from support.capacity.attempts import EXISTS, adding, attempt, create, number_of, numbered
from support.capacity.metered import TABLE, OneProcess, key, on, on_both, with_index

UPDATE = f"UPDATE {TABLE} SET n = n + 1 WHERE pk = 'a'"
on_transactions = pytest.mark.parametrize(
    "call",
    [
        ("TransactWriteItems", {"TransactItems": [{"Update": adding(**EXISTS)}]}),
        ("ExecuteTransaction", {"TransactStatements": [{"Statement": UPDATE}]}),
    ],
)


def test_a_refusal_that_no_partition_has_stored_does_not_settle_a_resent_write():
    refused = failed(ValidationException("the key is disabled"))

    assert answer_of(refused, is_resent=False).error is refused.error
    assert isinstance(answer_of(refused, is_resent=True).error, OutcomeUnknown)


@on_transactions
@on_both
async def test_a_transaction_with_an_id_needs_no_token(served, call):
    await create(served)
    await served.put(numbered("a", 0))

    for invocation in "xxy":
        await attempt(served, *call, invocation)

    assert await number_of(served) == 2


@on_transactions
@on_both
async def test_a_late_attempt_does_not_commit_after_the_resent_one_was_cancelled(served, call):
    operation, body = call[0], call[1] | {"ClientRequestToken": "token"}
    await create(served)
    with pytest.raises(TransactionCanceledException):
        await attempt(served, operation, body, is_resent=True)
    await served.put(numbered("a", 0))
    await served.pass_(1)

    with pytest.raises(TransactionCanceledException):
        await attempt(served, operation, body)
    assert await number_of(served) == 0
    await served.pass_(1)
    await attempt(served, operation, body, "a new call with that token")
    assert await number_of(served) == 1


@on_transactions
@on_both
async def test_a_transaction_that_has_waited_for_minutes_is_not_begun(served, call):
    await create(served)
    await served.put(numbered("a", 0))

    with pytest.raises(ServiceUnavailable, match="waited for minutes"):
        await attempt(served, *call, invoked_at=served.clock.now() - 181)

    assert await number_of(served) == 0


@on_both
async def test_a_check_of_its_keys_does_not_settle_a_resent_transaction(served):
    await served.create(with_index())
    body = {"TransactItems": [{"Put": {"TableName": TABLE, "Item": key() | {"a": {"N": "1"}}}}]}

    with pytest.raises(OutcomeUnknown):
        await attempt(served, "TransactWriteItems", body, is_resent=True)


@pytest.mark.parametrize(
    "call",
    [
        ("UpdateItem", adding()),
        ("BatchWriteItem", {"RequestItems": {TABLE: [{"DeleteRequest": {"Key": key()}}]}}),
        ("TransactWriteItems", {"TransactItems": [{"Update": adding()}]}),
        ("ExecuteStatement", {"Statement": UPDATE}),
        ("BatchExecuteStatement", {"Statements": [{"Statement": UPDATE}]}),
        ("ExecuteTransaction", {"TransactStatements": [{"Statement": UPDATE}]}),
    ],
    ids=lambda call: call[0],
)
@on(OneProcess)
async def test_a_key_that_has_gone_away_does_not_deny_what_the_first_attempt_did(served, call):
    await create(served)
    await served.put(numbered("a", 0))
    await attempt(served, *call)
    served.catalog.keys_away = {""}

    with pytest.raises(OutcomeUnknown, match="KMS key disabled"):
        await attempt(served, *call, is_resent=True)


@on_both
async def test_a_table_that_is_not_found_does_not_settle_a_resent_batch_of_statements(served):
    body = {"Statements": [{"Statement": UPDATE}]}

    (first,) = (await attempt(served, "BatchExecuteStatement", body))["Responses"]
    assert first["Error"]["Code"] == "ResourceNotFound"
    with pytest.raises(OutcomeUnknown):
        await attempt(served, "BatchExecuteStatement", body, is_resent=True)
