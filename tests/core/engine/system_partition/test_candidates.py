"""Who ranks higher, when a leader resigns, and what the system partition knows of the others."""

from dataclasses import replace

import pytest

from stator_core.engine.system_partition import candidates
from stator_core.engine.system_partition.candidates import (
    PATIENCE_LOOKS,
    PRESENT_SECONDS,
    RETRY_SECONDS,
    WAITING_SECONDS,
    Candidate,
    Candidates,
    Pool,
    Resigning,
)

POOL = Pool({"n1", "n2", "n3", "n4"}, {"n1", "n2", "n3"})
WELL = Candidate("well", nodes=frozenset(POOL.nodes))
OTHER = replace(WELL, name="other")
HURTS = {
    "its disk hangs": {"disk": "its disk hangs"},
    "no gateway reaches it": {"is_unreached": True},
    "it does not reach the storage nodes n2, n3": {"nodes": frozenset({"n1", "n4"})},
    "it does not reach the storage nodes n4": {"nodes": frozenset(POOL.voters)},
}
FULL = replace(WELL, name="own", disk="full")


def reasons(own, others, resigning=None, now=0.0, looks=PATIENCE_LOOKS):
    resigning = resigning or Resigning()
    return [resigning.look(own, others, POOL, now) for _ in range(looks)]


@pytest.mark.parametrize("reason", HURTS)
def test_a_hurt_leader_resigns_after_its_patience_and_only_for_a_better_one(reason):
    own = replace(WELL, name="own", **HURTS[reason])

    assert reasons(own, [WELL]) == [None] * (PATIENCE_LOOKS - 1) + [reason]
    for others in ([], [replace(own, name="alike")], [replace(WELL, has_key=False)]):
        assert not any(reasons(own, others))
    assert not any(reasons(WELL, [own]))


def test_its_own_earlier_look_and_nodes_that_were_given_up_do_not_count():
    assert not any(reasons(FULL, [replace(WELL, name="own")]))
    assert not any(reasons(WELL, [Candidate("other", nodes=WELL.nodes | {"given up"})]))


@pytest.mark.parametrize("missed, needed", [(1, 2), (3, 4), (50, PATIENCE_LOOKS)])
def test_a_look_without_a_better_one_takes_back_one_look(missed, needed):
    resigning = Resigning()
    reasons(FULL, [WELL], resigning, looks=PATIENCE_LOOKS - 1)
    reasons(FULL, [], resigning, looks=missed)

    assert reasons(FULL, [WELL], resigning, looks=needed) == [None] * (needed - 1) + ["full"]


def test_a_leader_does_not_resign_for_one_that_is_better_only_half_of_the_time():
    resigning = Resigning()
    for others in ([WELL], []) * 5:
        assert not any(reasons(FULL, others, resigning, looks=PATIENCE_LOOKS - 1))


def test_one_that_has_not_taken_the_lease_is_tried_again_only_much_later():
    resigning = Resigning()
    assert any(reasons(FULL, [OTHER], resigning))

    assert not any(reasons(FULL, [OTHER], resigning, RETRY_SECONDS - 1))
    assert any(reasons(FULL, [OTHER], resigning, RETRY_SECONDS + 1))
    assert any(reasons(FULL, [OTHER, WELL], resigning, RETRY_SECONDS + 2))


def test_a_candidate_that_falls_silent_is_forgotten():
    heard = Candidates()
    for each in (FULL, OTHER):
        heard.note(candidates.from_json(each.to_json()), 10.0)

    assert heard.present(10.0 + PRESENT_SECONDS) == [FULL, OTHER]
    assert heard.present(10.1 + PRESENT_SECONDS) == []


@pytest.mark.parametrize("by, waits", [("gateway", True), ("supervisor", False)])
def test_a_gateway_that_reads_the_account_itself_lacks_a_supervisor(by, waits):
    heard = Candidates()
    heard.note_read(by, 10.0)

    assert heard.gateway_waits(10.0 + WAITING_SECONDS) == waits
    assert not heard.gateway_waits(10.1 + WAITING_SECONDS)


def test_half_of_the_voters_are_no_majority():
    assert not Pool(POOL.nodes, POOL.nodes).has_majority(
        Candidate("a", nodes=frozenset({"n1", "n2"}))
    )


def test_the_reason_is_what_the_other_does_better():
    own = replace(FULL, is_unreached=True, nodes=frozenset({"n1"}))
    assert POOL.trouble(own, FULL) == "it does not reach the storage nodes n2, n3, n4"
    assert POOL.better(replace(own, name="cut off", nodes=frozenset()), [own]) == [own]


def test_each_resignation_takes_the_whole_patience():
    resigning = Resigning()
    for now in (0, RETRY_SECONDS):
        assert reasons(FULL, [WELL], resigning, now) == [None] * (PATIENCE_LOOKS - 1) + ["full"]
