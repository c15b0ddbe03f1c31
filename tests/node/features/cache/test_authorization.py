"""DAX's protocol needs `dax:` actions on the cache, and no other way in does."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.errors import AccessDeniedException
from stator_node.features.cache.authorization import DaxAuthorizer
from stator_node.interfaces import Caller, Origin
from stator_node.memory import ManualClock
from support.access.access_policies import allow, deny, user

ACCOUNT = "111122223333"
ARN = f"arn:aws:dax:us-east-1:{ACCOUNT}:cache/orders"
CHECKED_PUT = {"TransactItems": [{"Put": {}}, {"ConditionCheck": {}}]}
IN_TRANSACTIONS = {"StringEquals": {"dax:EnclosingOperation": "TransactWriteItems"}}


def caller(*statements, port="dax", address="10.0.0.1"):
    origin, ann = Origin(address, cache=port), user(ACCOUNT, *statements)
    return Caller("key", ACCOUNT, "us-east-1", origin=origin, principal=ann)


@pytest.fixture
def stage():
    counted = []
    role = SimpleNamespace(clock=ManualClock(), turned_away=lambda name, *_: counted.append(name))
    made = DaxAuthorizer(role, SimpleNamespace(watch=lambda _: None), lambda: made.arn)
    made.before(SimpleNamespace(operations=frozenset(), execute=lambda *_: b"served"))
    made.arn, made.counted = ARN, counted
    return made


def test_each_operation_needs_its_action_on_this_cache(stage):
    ann = caller(allow("dax:GetItem", ARN), allow("dax:Scan", f"{ARN}-old"), allow("dynamodb:*"))

    assert [stage.execute("GetItem", {}, ann) for _ in range(2)] == [b"served"] * 2
    for operation in ("Query", "Scan", "BatchGetItem"):
        with pytest.raises(AccessDeniedException, match=f"dax:{operation} on resource: {ARN}"):
            stage.execute(operation, {}, ann)
    assert stage.counted == ["Query", "Scan", "BatchGetItem"]

    stage.arn = f"{ARN}-new"
    stage.forget()
    with pytest.raises(AccessDeniedException):
        stage.execute("GetItem", {}, ann)


@pytest.mark.parametrize(
    "who", [caller(port="http"), caller(port=""), replace(caller(), principal=None)]
)
def test_other_ports_and_administrators_need_none(stage, who):
    assert stage.execute("GetItem", {}, who) == b"served"


def test_an_account_policy_bounds_them(stage):
    ann, bounds = caller(allow()), user(ACCOUNT, allow("dynamodb:*")).policies
    bound = replace(ann, principal=replace(ann.principal, account_policies=bounds))

    with pytest.raises(AccessDeniedException, match="no service control policy allows the dax:Get"):
        stage.execute("GetItem", {}, bound)


def test_an_action_may_be_allowed_in_transactions_alone(stage):
    both = caller(allow(["dax:PutItem", "dax:ConditionCheckItem"], Condition=IN_TRANSACTIONS))

    stage.admit(both)
    assert stage.execute("TransactWriteItems", CHECKED_PUT, both) == b"served"
    with pytest.raises(AccessDeniedException, match="dax:PutItem"):
        stage.execute("PutItem", {}, both)
    with pytest.raises(AccessDeniedException, match="dax:ConditionCheckItem"):
        stage.execute("TransactWriteItems", CHECKED_PUT, caller(allow("dax:PutItem")))


def test_what_depends_on_the_connection_is_judged_each_time(stage):
    near = caller(allow("dax:*", Condition={"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}))

    assert stage.execute("GetItem", {}, near) == b"served"
    with pytest.raises(AccessDeniedException):
        stage.execute("GetItem", {}, replace(near, origin=Origin("192.0.2.1", cache="dax")))


def test_who_may_do_nothing_here_learns_of_no_node_or_table(stage):
    with pytest.raises(AccessDeniedException):
        stage.admit(caller(allow(), deny("dax:*")))
