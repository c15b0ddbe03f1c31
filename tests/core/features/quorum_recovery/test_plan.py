"""What a plan copies."""

from dataclasses import replace

from core.features.quorum_recovery.surveys import (
    HIGH,
    LOW,
    MUSIC,
    POOL,
    replica,
    surveys,
    system_on,
)
from stator_core.engine.system_partition.birth import successor_of
from stator_core.features.quorum_recovery.plan import Outcome, plan, under_way
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.survey import Condition, Survey

OTHER = MUSIC.changed(name="Other", identifier=50, table_id="other")
HEALTHY = [*system_on("ade", "ade"), *(replica(key, 9, "ade", identifier=50) for key in "ade")]


def planned(*replicas, accepts_empty=False, **members):
    return plan(surveys(*replicas, tables=(MUSIC, OTHER), **members), accepts_empty=accepts_empty)


def test_only_the_table_that_lost_its_majority_is_sealed():
    confirmed = planned(*HEALTHY, replica("a")).confirmed(5.0, "ann", is_audited=False)

    assert (confirmed.scope, confirmed.tables) == (Scope.TABLES, (MUSIC.identifier,))
    assert confirmed.source_nodes == ("a",) and confirmed.token_partitions is None


def test_a_lost_system_partition_takes_healthy_tables_along():
    found = planned(*system_on("a"), *HEALTHY[3:], replica("a"))

    assert found.scope is Scope.POOL and len(found.copied) == 2 and found.nodes_needed == 5


def test_a_lost_home_of_tokens_copies_no_table():
    system = [replica(key, 0, "ade", LOW) for key in "ade"]
    music = [replica(key, 1, "ade") for key in "ade"]
    found = planned(*system, *HEALTHY[3:], *music, replica("a", 7, hashes=HIGH, identifier=0))

    assert found.scope is Scope.TABLES and not found.tables
    assert found.confirmed(0, "", is_audited=False).token_partitions == (7,)


def test_a_table_with_a_gap_is_copied_only_on_request():
    replicas = *HEALTHY, replica("a", hashes=LOW)

    assert planned(*replicas).tables[0].outcome is Outcome.LEFT_OUT
    assert planned(*replicas, accepts_empty=True).tables[0].outcome is Outcome.COPIED


def test_the_id_changes_with_what_is_lost_and_after_a_cancellation():
    cancelled = Recovery("earlier", Scope.TABLES, POOL, seal=Seal.CANCELLED)
    plans = [
        planned(*HEALTHY, replica("a")),
        planned(*HEALTHY, replica("a", seconds=99)),
        planned(*HEALTHY, replica("a"), accepts_empty=True),
        planned(*HEALTHY, replica("a"), recoveries=(cancelled,)),
    ]

    assert len({each.plan_id for each in plans}) == 4
    assert planned(*HEALTHY, replica("a", size=5), room_bytes=9).plan_id == plans[0].plan_id


def test_the_id_changes_with_what_is_left_out_and_with_each_gap():
    def plan_id(*music):
        return planned(*system_on("a"), *HEALTHY[3:], *music, accepts_empty=True).plan_id

    def halves(low):
        return replica("a", hashes=LOW, condition=low), replica("a", 2, hashes=HIGH)

    ids = {plan_id(*halves(condition)) for condition in Condition}

    assert len(ids) == len(Condition)


def test_a_table_that_is_being_recovered_is_not_planned_again():
    sealed = Recovery("earlier", Scope.TABLES, POOL, tables=(MUSIC.identifier,))

    assert planned(*HEALTHY, replica("a"), recoveries=(sealed,)).scope is Scope.NONE


def test_sources_whose_successor_is_lost_too_can_be_recovered_again():
    successor = successor_of(POOL, 2e9, "0" * 16)
    final = Recovery("earlier", Scope.POOL, POOL, seal=Seal.FINAL, successor=successor)
    old = surveys(*system_on("abc"), replica("a"), recoveries=(final,))
    new = Survey("n", incarnation=successor, is_provisional=True)

    alone = plan(old, accepts_empty=False)

    assert alone.scope is Scope.POOL and under_way(alone) is None
    assert under_way(plan([*old, new], accepts_empty=False)) == final
    assert plan([*old, replace(new, is_provisional=False)], accepts_empty=False).others == old


def test_the_room_that_is_needed_counts_the_compression_of_the_sources():
    replicas = *system_on("a"), replica("a", size=9_000)

    assert planned(*replicas).bytes_needed == 9_000
    assert planned(*replicas, folder_bytes=3_000).bytes_needed == 3_000
