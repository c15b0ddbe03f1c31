"""What of the caller enters a transaction: the account its token, the Region its ARNs."""

from __future__ import annotations

import pytest

from stator_core.errors import ValidationException
from stator_core.requests.transactions.actions import Written
from stator_node.engine.operations.transactions import TransactionOperations
from stator_node.interfaces import Caller
from stator_node.pending import Pending
from support.requests.transaction_bodies import TABLES, body, item, put
from support.table_bodies import ACCOUNT, REGION


class WillingEngine:
    """Commits everything, and keeps the last token."""

    def write(self, actions, token, _invocation):
        self.token = token
        done = Pending()
        done.resolve(Written([{} for _ in actions]))
        return done


def token_of_write(caller, table="Music"):
    engine = WillingEngine()
    write = TransactionOperations(TABLES.get, engine).operations()["TransactWriteItems"]
    assert write(body(put(item(pk="a"), table), ClientRequestToken="t"), caller).result() == b"{}"
    return engine.token


def test_the_access_keys_of_one_account_share_its_tokens():
    token = token_of_write(Caller("old", ACCOUNT, REGION))

    assert token_of_write(Caller("new", ACCOUNT, REGION)) == token
    assert token_of_write(Caller("old", "0" * 12, REGION)) != token


def test_an_arn_is_of_the_callers_region_or_the_tables_own():
    caller, arn = Caller("key", ACCOUNT, "us-west-2"), TABLES["Music"].arn

    token_of_write(caller, arn)
    token_of_write(caller, arn.replace(REGION, caller.region))
    with pytest.raises(ValidationException, match="Invalid AWS region"):
        token_of_write(caller, arn.replace(REGION, "sa-east-1"))
