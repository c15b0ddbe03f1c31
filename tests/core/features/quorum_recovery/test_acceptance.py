"""Which earlier recoveries an acceptance ends, and when their sources must stay."""

from dataclasses import replace

import pytest

from core.features.quorum_recovery.surveys import MUSIC, POOL, replica, surveys, system_on
from stator_core.engine.system_partition.birth import successor_of
from stator_core.features.quorum_recovery import acceptance, copies
from stator_core.features.quorum_recovery.plan import plan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.model.tables.replication import Replication

FIRST, SECOND = "1" * 12, "2" * 12
MIDDLE = successor_of(POOL, 2e9, "0000" + FIRST)
LATEST = successor_of(MIDDLE, 3e9, "0000" + SECOND)
ORPHAN = Recovery(FIRST, Scope.POOL, POOL, seal=Seal.FINAL, successor=MIDDLE)
OWN = Recovery(SECOND, Scope.POOL, MIDDLE, seal=Seal.FINAL, successor=LATEST)


def pool(nodes, incarnation, voters=None, **members):
    voters = voters or nodes
    replicas = *system_on(nodes, voters), *(replica(key, 1, voters) for key in nodes)
    return surveys(*replicas, incarnation=incarnation, **members)


def copy_of(source, plan_id=FIRST):
    filled = MUSIC.changed(table_id=f"filled-{plan_id}")
    name = copies.name_of_copy(source, plan_id)
    return copies.serving_copy(filled, source, name, f"copy-{plan_id}", 9.0)


def copied_twice(source):
    return copy_of(copy_of(source), SECOND)


COPIES = (copied_twice(MUSIC),)
GLOBAL = MUSIC.changed(replication=Replication("eu-west-1", "group"))
NAMESAKE = MUSIC.changed(table_id="another")
SOURCES = [*pool("a", POOL, recoveries=(ORPHAN,)), *pool("b", MIDDLE, recoveries=(OWN,))]


def test_only_seals_whose_job_is_lost_are_ended_and_none_of_a_later_recovery():
    serving = pool("xyz", LATEST)
    third = pool("n", successor_of(LATEST, 4e9, "3" * 16))
    copying = [replace(each, is_provisional=True) for each in serving]

    assert acceptance.orphans_up_to(SECOND, SOURCES + serving) == [("a", ORPHAN)]
    assert acceptance.orphans_up_to(SECOND, SOURCES + copying) == []
    assert acceptance.orphans_up_to(FIRST, SOURCES + third) == [("a", ORPHAN)]
    assert acceptance.orphans_up_to("of tables", SOURCES + third) == []


@pytest.mark.parametrize(
    "present, since, is_refused",
    [
        (pool("xyz", LATEST, tables=COPIES), 100, False),
        (pool("xyz", LATEST, tables=COPIES), None, True),
        (pool("xyz", LATEST, tables=()), 100, True),
        (pool("x", LATEST, "xyz", tables=COPIES), 100, True),
    ],
    ids=["whole", "copied in part", "left out", "without a quorum"],
)
def test_sources_stay_unless_the_pool_has_their_tables(present, since, is_refused):
    status = {"PlanId": SECOND, "Tables": [{"Becomes": MUSIC.name, "MissingSince": since}]}

    def obstacles(accepts_empty):
        planned = plan(SOURCES + present, accepts_empty=accepts_empty)
        return "".join(acceptance.obstacles(SECOND, [ORPHAN], planned, {SECOND: status}))

    assert (MUSIC.name in obstacles(False)) is is_refused and not obstacles(True)


@pytest.mark.parametrize(
    "source, present, is_refused",
    [
        pytest.param(MUSIC, NAMESAKE, True, id="a namesake"),
        pytest.param(MUSIC, copy_of(NAMESAKE, SECOND), True, id="a namesake's copy"),
        pytest.param(
            MUSIC, NAMESAKE.changed(inherited_lineage_id=MUSIC.table_id), True, id="restored"
        ),
        pytest.param(copy_of(MUSIC, "earlier"), copied_twice(MUSIC), False, id="a copy's copy"),
        pytest.param(GLOBAL, copied_twice(GLOBAL), False, id="a global table's copy"),
        pytest.param(GLOBAL, NAMESAKE.changed(name=copy_of(GLOBAL).name), True, id="its namesake"),
    ],
)
def test_only_a_recoverys_copy_stands_for_a_source(source, present, is_refused):
    sources = pool("a", POOL, recoveries=(ORPHAN,), tables=(source,))
    planned = plan(sources + pool("xyz", LATEST, tables=(present,)), accepts_empty=False)

    assert any(acceptance.obstacles(SECOND, [ORPHAN], planned, {})) is is_refused
