"""Which namespace a table name belongs to."""

import pytest

from stator_operator.teams.shares import shares_of

TEAMS = [{"namespace": "red", "tablePrefix": "red."}, {"namespace": "s", "tablePrefix": "s"}]
SPEC = {"teams": TEAMS, "audit": {"table": "red.audit"}}
SHARES = shares_of({"metadata": {"namespace": "home", "name": "default"}, "spec": SPEC})


@pytest.mark.parametrize("name", ["red.a", "red.a.dead-letters", "red.audit2"])
def test_a_team_has_the_names_with_its_prefix(name):
    assert SHARES.owner(name) == "red"


@pytest.mark.parametrize(
    "name", ["red", "Red.a", "red.dead-letters", "red.audit", "stator-rehearsal-1"]
)
def test_the_pool_keeps_its_own_tables_whatever_they_begin_with(name):
    assert SHARES.owner(name) == "home"
