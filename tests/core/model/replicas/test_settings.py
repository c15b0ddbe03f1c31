"""Which changes of a replica hold in all Regions, and what crossed changes leave."""

import pytest

from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.settings import desired_settings_of, note, override
from support.global_tables.agreements import agreement_at
from support.table_bodies import NOW, active, provisioned_body


@pytest.fixture
def agreement():
    return agreement_at("west", active(provisioned_body()), east=State.ACTIVE)


def in_both(agreement, name):
    return [desired_settings_of(agreement, key).get(name) for key in ("west", "east")]


def test_a_clients_change_ends_the_override_of_its_own_region_alone(agreement):
    for key in ("west", "east"):
        override(agreement, key, {"read:": 7}, NOW)

    note(agreement, {"read:": 7}, {"read:": 9}, NOW)

    assert in_both(agreement, "read:") == [9, 7]


def test_auto_scaling_changes_writes_everywhere_and_reads_here(agreement):
    note(agreement, {}, {"read:": 9, "write:": 9}, NOW, scaled=True)

    assert (in_both(agreement, "read:"), in_both(agreement, "write:")) == ([9, 5], [9, 9])


def test_encryption_is_shared_but_not_its_key(agreement):
    note(agreement, {}, {"encrypted:": True, "key:": "own"}, NOW)

    assert in_both(agreement, "encrypted:") == [True, True]
    assert in_both(agreement, "key:") == ["own", None]


def test_what_a_region_added_on_demand_is_made_to_fit_a_provisioned_table(agreement):
    note(agreement, {}, {"index:i": {"schema": []}, "vector:v": {"types": {}}, "max_read:": 9}, NOW)

    assert in_both(agreement, "read:i") == in_both(agreement, "write:i") == [5, 5]
    assert in_both(agreement, "vector:v") == in_both(agreement, "max_read:") == [None, None]
