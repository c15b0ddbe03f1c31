"""The `dax:` actions of each operation."""

from stator_core.features.cache.permissions import actions_of


def test_an_operation_needs_the_action_of_its_name():
    assert actions_of("BatchGetItem", {}) == ["dax:BatchGetItem"]


def test_a_transaction_needs_those_of_what_it_does():
    body = {"TransactItems": [{"ConditionCheck": {}}, {"Put": {}}, {"Put": {}}]}

    assert actions_of("TransactWriteItems", body) == ["dax:PutItem", "dax:ConditionCheckItem"]
    assert actions_of("TransactGetItems", {}) == ["dax:GetItem"]
