"""A new replica is made like its source, and follows the agreement in shared settings alone."""

import pytest

from stator_core.features.operator_api.specs.replica_steps import creation, next_step
from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.settings import form_of, settings_of
from support.global_tables.agreements import MUSIC, agreement_at
from support.table_bodies import (
    NOW,
    UNITS,
    active,
    create_body,
    index,
    provisioned_body,
    ranged_body,
)
from support.vectors import vector_index


@pytest.mark.parametrize(
    "body",
    [
        provisioned_body(
            TableClass="STANDARD_INFREQUENT_ACCESS", SSESpecification={"Enabled": True}
        ),
        create_body(VectorIndexes=[vector_index()], OnDemandThroughput={"MaxReadRequestUnits": 9}),
        ranged_body(
            BillingMode="PROVISIONED",
            ProvisionedThroughput=UNITS,
            LocalSecondaryIndexes=[index("near", "pk", "a")],
            GlobalSecondaryIndexes=[index("far", "b", ProvisionedThroughput=UNITS)],
        ),
    ],
)
def test_a_new_replica_has_the_keys_indexes_and_settings_of_its_source(body):
    source = active(body)

    made = active(creation("Music", agreement_at("east", source, east=State.FILLING)))

    assert (form_of(made), settings_of(made)) == (form_of(source), settings_of(source))


def test_a_step_leaves_the_replicas_own_tags_and_protection_alone():
    agreement = agreement_at("east", MUSIC, east=State.ACTIVE)
    own = active(creation("Music", agreement)).changed(tags=(("a", "b"),), deletion_protection=True)
    assert next_step(own, agreement) is None

    agreement.put("encrypted:", True, NOW)  # Any other difference would be planned before this one.

    assert next_step(own, agreement).body == {
        "TableName": "Music",
        "SSESpecification": {"Enabled": True},
    }
