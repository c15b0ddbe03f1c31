"""A body's parts change one by one, and each can be taken from another body."""

import pytest

from stator_core.features.operator_api.specs.desired_table import parse
from stator_core.features.operator_api.specs.parts import changed_parts, digests, with_parts
from support.table_bodies import UNITS, attributes, create_body, index

TEAM, COST = {"Key": "team:a", "Value": "red"}, {"Key": "cost", "Value": "7"}
SCALING = {"AutoScaling": {"Read": {"MinCapacity": 1, "MaxCapacity": 9}}}
PROVISIONED = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS}


def indexed(key="a", type_="S", table=(), **members):
    definitions = attributes(pk="S", **{key: type_})
    indexes = [index("by-x", key, **members)]
    return create_body(
        AttributeDefinitions=definitions, GlobalSecondaryIndexes=indexes, **dict(table)
    )


@pytest.mark.parametrize(
    "before, after, parts",
    [
        (create_body(Tags=[TEAM, COST]), create_body(Tags=[COST, TEAM]), set()),
        (create_body(Tags=[TEAM, COST]), create_body(Tags=[COST]), {"Tags:team:a"}),
        (create_body(), indexed(), {"Index:by-x"}),
        (indexed(), indexed(type_="N"), {"Index:by-x"}),
        (indexed(), indexed(**SCALING), {"AutoScaling:by-x"}),
        (create_body(), create_body(**PROVISIONED), {"BillingMode:", "ProvisionedThroughput:"}),
    ],
)
def test_a_change_names_its_parts_and_they_make_one_body_of_the_other(before, after, parts):
    assert changed_parts(before, after) == parts
    assert changed_parts(with_parts(before, after, parts), after) == set()
    assert changed_parts(with_parts(after, before, parts), before) == set()


def test_a_known_digest_counts_in_place_of_the_earlier_body():
    plain, tagged = create_body(), create_body(Tags=[COST])
    known = digests(tagged, ["Tags:cost"])

    assert changed_parts(plain, tagged, known) == set()
    assert changed_parts(plain, plain, known) == {"Tags:cost"}


def test_an_index_takes_its_key_along_and_keeps_its_auto_scaling():
    assert with_parts(indexed("old", **SCALING), indexed("new"), ["Index:by-x"]) == indexed(
        "new", **SCALING
    )
    assert with_parts(indexed(**SCALING), create_body(), ["Index:by-x"]) == create_body()


def test_the_billing_mode_takes_all_units_and_caps_along():
    capped = indexed(OnDemandThroughput={"MaxReadRequestUnits": 5})
    provisioned = indexed(table=PROVISIONED, ProvisionedThroughput=UNITS)

    made = with_parts(capped, provisioned, ["BillingMode:"])

    assert made == provisioned
    parse(made)
