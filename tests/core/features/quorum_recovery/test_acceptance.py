"""Which earlier recoveries an acceptance ends, and when their sources must stay."""

from dataclasses import replace

import pytest

from core.features.quorum_recovery.surveys import MUSIC, POOL, replica, surveys, system_on
from stator_core.engine.system_partition.birth import successor_of
from stator_core.features.quorum_recovery import acceptance
from stator_core.features.quorum_recovery.plan import plan
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal

FIRST, SECOND = "1" * 12, "2" * 12
MIDDLE = successor_of(POOL, 2e9, "0000" + FIRST)
LATEST = successor_of(MIDDLE, 3e9, "0000" + SECOND)
ORPHAN = Recovery(FIRST, Scope.POOL, POOL, seal=Seal.FINAL, successor=MIDDLE)
OWN = Recovery(SECOND, Scope.POOL, MIDDLE, seal=Seal.FINAL, successor=LATEST)


def pool(nodes, incarnation, voters=None, **members):
    voters = voters or nodes
    replicas = *system_on(nodes, voters), *(replica(key, 1, voters) for key in nodes)
    return surveys(*replicas, incarnation=incarnation, **members)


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
        (pool("xyz", LATEST), 100, False),
        (pool("xyz", LATEST), None, True),
        (pool("xyz", LATEST, tables=()), 100, True),
        (pool("x", LATEST, "xyz"), 100, True),
    ],
    ids=["whole", "copied in part", "left out", "without a quorum"],
)
def test_sources_stay_unless_the_pool_has_their_tables(present, since, is_refused):
    status = {"PlanId": SECOND, "Tables": [{"Becomes": MUSIC.name, "MissingSince": since}]}

    def obstacles(accepts_empty):
        planned = plan(SOURCES + present, accepts_empty=accepts_empty)
        return "".join(acceptance.obstacles(SECOND, [ORPHAN], planned, {SECOND: status}))

    assert (MUSIC.name in obstacles(False)) is is_refused and not obstacles(True)
