"""Which replica gets which hashes, when survivors stand before or after splits and merges."""

from dataclasses import replace

import pytest

from core.engine.quorum_recovery.surveys import MUSIC, QUARTER, replica, surveys
from stator_core.engine.partitions.descriptor import Joint
from stator_core.engine.quorum_recovery.answers import of_plan
from stator_core.engine.quorum_recovery.plan import SYSTEM, Outcome, plan
from stator_core.engine.quorum_recovery.record import Recovery
from stator_core.engine.quorum_recovery.survey import Condition, Keyspace, keyspace_of
from support.deleted_tables.kept_tables import kept, undeleted
from support.engine.partition_states import table_of

PARTIAL = {"condition": Condition.PARTIAL}
CASES = {
    "one survivor": ([replica("a")], ["PROMOTE a1 0-4"]),
    "a majority": ([replica("a", on="abd"), replica("d", on="abd")], []),
    "a majority whose second replica is yet to come": ([replica("a", on="abd")], []),
    "a tail comes before all else": (
        [replica("a", 1, 0, 2, has_tail=True), replica("a", 2, 2, 4)],
        ["APPLY_LOG a1 0-2"],
    ),
    "the later term wins over the longer log": (
        [replica("a", on="abcd", log_end=(2, 9)), replica("d", on="abcd", log_end=(3, 5))],
        ["PROMOTE d1 0-4", "DISCARD a1"],
    ),
    "a joint configuration needs both majorities": (
        [replica("a", on="abcde", joint=Joint(frozenset((1, 4, 5)), frozenset((1, 2, 3))))],
        ["PROMOTE a1 0-4"],
    ),
    "behind a split whose child is intact": (
        [replica("a"), replica("d", 2, 2, 4, "bde", 2)],
        ["PROMOTE a1 0-2"],
    ),
    "behind two splits": (
        [replica("a"), replica("d", 2, 1, 2, "bcd", 3)],
        ["CARVE a1 2-4", "PROMOTE d2 1-2", "PROMOTE a1 0-1"],
    ),
    "only an outdated parent has the child's items": (
        [replica("a"), replica("d", 1, 0, 2, "bcd", 2)],
        ["CARVE a1 2-4", "PROMOTE d1 0-2", "DISCARD a1"],
    ),
    "behind a merge": (
        [replica("a", 2, 2, 4), replica("d", 1, 0, 4, "bcd", 2, absorbed=(2,))],
        ["PROMOTE d1 0-4", "DISCARD a2"],
    ),
    "the id of an absorbed partition is not used again": (
        [replica("a", 2, 2, 4), replica("d", 1, 0, 2, "bcd", 3, absorbed=(2,))],
        ["CARVE a2 2-4", "PROMOTE d1 0-2", "DISCARD a2"],
    ),
    "amid a snapshot": ([replica("a", **PARTIAL)], []),
    "stopped": ([replica("a", condition=Condition.STOPPED)], []),
}


def steps_of(planned):
    return [
        f"{it.action.name} {it.node_id}{it.partition_id}"
        + (f" {of.range.start // QUARTER}-{of.range.end // QUARTER}" if (of := it.result) else "")
        for it in planned.steps
    ]


@pytest.mark.parametrize("case", CASES)
def test_each_hash_goes_to_the_newest_whole_replica(case):
    replicas, expected = CASES[case]

    assert steps_of(plan(surveys(*replicas), ())) == expected
    assert steps_of(plan(surveys(*replicas)[::-1], ())) == expected


@pytest.mark.parametrize("survivors, outcome", [(1, Outcome.RECOVERED), (0, Outcome.EMPTIED)])
def test_lost_tokens_are_no_loss_of_the_control_store_and_need_nobodys_word(survivors, outcome):
    system = [replica(node, 0, 0, 2, "abd", 2, SYSTEM) for node in "ad"]
    tokens = [replica("a", 7, 2, 4, "abc", 2, SYSTEM)][:survivors]

    planned = plan(surveys(*system, *tokens), ())

    assert [(it.keyspace.name, it.outcome) for it in planned.losses] == [("stator:tokens", outcome)]
    assert "control store" not in str(of_plan(planned, ()))


def test_a_voter_that_has_destroyed_its_replica_is_no_part_of_a_majority():
    a, d, e = surveys(replica("a", on="abd"))

    planned = plan([a, replace(d, tombstones={1: 3}), e], ())

    assert steps_of(planned) == ["PROMOTE a1 0-4"]
    assert [each.node_id for each in planned.lost_nodes] == ["b", "c"]


def test_a_gap_is_emptied_only_on_request_or_in_an_index():
    of_table = surveys(replica("a", **PARTIAL))
    index = Keyspace(4, "Music/i", "Music", is_disposable=True)
    emptied = ["CREATE_EMPTY a0 0-4", "DISCARD a1"]

    assert [each.outcome for each in plan(of_table, ()).losses] == [Outcome.NO_SURVIVOR]
    assert steps_of(plan(of_table, (), None)) == emptied
    assert steps_of(plan(surveys(replica("a", of=index, **PARTIAL)), ())) == emptied
    assert steps_of(plan(surveys(replica("a", 0, of=SYSTEM, **PARTIAL)), (), None)) == []


def test_nobody_is_asked_for_the_key_of_a_deleted_table():
    for of, count in ((MUSIC, 1), (replace(MUSIC, is_disposable=True), 0)):
        stopped = replica("a", of=of, condition=Condition.STOPPED)

        assert len(plan(surveys(stopped), ()).losses) == count


def test_the_catalog_names_a_table_of_which_nothing_is_left():
    system = replica("a", 0, on="ade", of=SYSTEM)

    (loss,) = plan(surveys(system, catalog=(MUSIC,)), ()).losses

    assert (loss.keyspace, loss.outcome) == (MUSIC, Outcome.NO_SURVIVOR)
    assert plan(surveys(system, catalog=(MUSIC,), lost="b"), ()).losses == ()


def test_a_confirmation_covers_neither_an_earlier_time_nor_another_node():
    shown = plan(surveys(replica("a")), ())
    confirmed = Recovery("", 1, 0, "").extended(shown.lost_nodes, [shown.losses[0].of_table()])

    assert shown.is_within(confirmed)
    for other in (surveys(replica("a", complete_until=59.0)), surveys(replica("a"), lost="bcd")):
        assert plan(other, ()).plan_id != shown.plan_id
        assert not plan(other, ()).is_within(confirmed)


def test_the_loss_of_a_deleted_table_or_index_is_not_charged_to_the_next_of_its_name():
    old_index, new = Keyspace(4, "Music/old", "Music"), Keyspace(5, "Music", "Music")
    first, second = (Keyspace(each, "Music/twice", "Music") for each in (6, 7))
    lost = [replica("a", it.identifier, of=it) for it in (MUSIC, old_index, first)]
    intact = [replica("a", it.identifier, on="ade", of=it) for it in (new, second)]

    losses = [each.of_table()[:2] for each in plan(surveys(*lost, *intact), ()).losses]

    assert losses == [
        ("Music (deleted)", "Music (deleted)"),
        ("Music/old (deleted)", "Music (deleted)"),
        ("Music/twice (deleted)", "Music (deleted)"),
    ]


def test_a_kept_table_is_named_with_what_it_loses():
    found = surveys(replica("a", 1, 0, 2, of=keyspace_of(kept(table_of(3)), 3)))

    planned = plan(found, ())

    assert steps_of(planned) == ["CREATE_EMPTY a0 2-4", "PROMOTE a1 0-2"]
    assert "kept Music (deleted) has no surviving" in str(of_plan(planned, found)["Warnings"])


def test_an_undeleted_table_has_its_name_though_the_catalog_and_a_later_table_missed_that():
    old, back = (keyspace_of(it, 3) for it in (kept(table_of(3)), undeleted(table_of(3), "Music")))
    held = replica("a", of=back), replica("a", 9, of=Keyspace(9, "Music", "Music"))

    planned = plan(surveys(replica("a", 0, on="ade", of=SYSTEM), *held, catalog=(old,)), ())

    names = {each.keyspace.identifier: each.keyspace.name for each in planned.losses}
    assert names == {3: "Music", 9: "Music (deleted)"}


def test_a_kept_table_of_which_nothing_is_left_is_not_made_again_and_holds_up_no_new_table():
    catalog = keyspace_of(kept(table_of(3)), 3), Keyspace(9, "New", "New", may_have_gaps=True)
    system = replica("a", 0, on="ade", of=SYSTEM)
    found = [replace(each, creating=(9,)) for each in surveys(system, catalog=catalog)]

    planned = plan(found, (), None)

    assert [each.outcome for each in planned.losses] == [Outcome.NO_SURVIVOR]
    assert of_plan(planned, found)["Obstacles"] == []


def losses_beside_an_index(system_on, **of_each):
    index = replica("a", 5, on="ade", of=Keyspace(4, "Music/by-g", "Music", is_disposable=True))
    found = surveys(replica("a", 0, on=system_on, of=SYSTEM), index, **of_each)
    return {each.keyspace.name for each in plan(found, ()).losses} - {SYSTEM.name}


@pytest.mark.parametrize(
    "system_on, next_identifier, lost",
    [("abc", 3, {"Music"}), ("abc", 5, set()), ("ade", 3, set())],
)
def test_an_index_speaks_for_a_table_that_the_catalog_has_missed(system_on, next_identifier, lost):
    known = {"indexed": (MUSIC, replace(MUSIC, may_have_gaps=True))}

    assert losses_beside_an_index(system_on, next_identifier=next_identifier, **known) == lost


def test_an_index_speaks_for_an_undeletion_that_the_catalog_has_missed():
    old, back = (keyspace_of(it, 3) for it in (kept(table_of(3)), undeleted(table_of(3), "Back")))

    assert losses_beside_an_index("abc", next_identifier=5, catalog=(old,), indexed=(back,)) == {
        "Back"
    }
