"""What begins a generation and what ends one, where pods and supervisor say too little."""

from dataclasses import replace

import pytest

from samples.sample_pool import a_pool, observed, with_claim, with_pod
from stator_operator.pools.observation import ObservedPool
from stator_operator.pools.planning.actions import AnnotateClaim, Delete, DeleteClaim
from stator_operator.quorum_recovery.observation import ObservedRecovery, PodWord, RecoveryStatus
from stator_operator.quorum_recovery.plan import plan_handover

OLD, NEW = "2026", "2027+2026"
SOURCE = "default-zone-1-0"
FIRST = replace(a_pool(), last_incarnation=OLD)
SECOND = replace(FIRST, storage_generation=1)
NEW_POD = f"{SECOND.set_name('zone-1')}-0"


def two_generations(words, state=None, **present):
    earlier = with_claim(observed(FIRST, nodes=None), SOURCE, successor="1 a1")
    claim = replace(earlier.claims[1], name=f"data-{NEW_POD}", zone="zone-1")
    pod = replace(earlier.pods[0], name=NEW_POD)
    seen = ObservedPool(pods=(pod,), claims=(claim,), earlier_claims=earlier.claims)
    statuses = () if state is None else (RecoveryStatus("a1", state, "why"),)
    return ObservedRecovery(SECOND, replace(seen, **present), {0: earlier}, words, statuses)


def deleted_claims(recovery):
    actions = plan_handover(recovery, {}).actions
    return [action.evidence.claim for action in actions if isinstance(action, DeleteClaim)]


def said(recovery):
    (condition,) = plan_handover(recovery, {}).conditions
    return f"{condition.reason}: {condition.message}"


def test_the_record_is_all_that_a_seal_causes_at_first():
    recovery = ObservedRecovery(FIRST, observed(FIRST), {}, {SOURCE: PodWord(OLD, seal="a1")})

    handover = plan_handover(recovery, {})

    mark = AnnotateClaim(f"data-{SOURCE}", f"claim-{SOURCE}", "stator.dev/successor", "1 a1")
    assert (handover.actions, handover.changes_generation) == ((mark,), True)


@pytest.mark.parametrize(
    "pool, present, words",
    [
        (FIRST, observed(FIRST, incarnation=OLD), {}),  # The pod has missed a cancellation.
        (FIRST, observed(FIRST, incarnation=NEW), {}),
        (replace(FIRST, last_incarnation=NEW), observed(FIRST), {}),
        (FIRST, with_claim(observed(FIRST), "default-zone-2-0", birth=NEW), {}),
        (FIRST, observed(FIRST), {"default-zone-2-0": PodWord(NEW)}),
    ],
)
def test_a_sealed_volume_begins_nothing_if_its_pool_serves_or_was_superseded(pool, present, words):
    recovery = ObservedRecovery(pool, present, {}, words | {SOURCE: PodWord(OLD, seal="a1")})

    assert not plan_handover(recovery, {}).actions


def test_a_lifted_seal_is_the_evidence_of_a_cancellation():
    assert deleted_claims(two_generations({SOURCE: PodWord(OLD)})) == [f"data-{NEW_POD}"]


@pytest.mark.parametrize(
    "words",
    [
        {},
        {SOURCE: PodWord()},  # Its volume was lost.
        {"default-zone-2-0": PodWord(OLD)},  # It was away, and has never been sealed.
        {SOURCE: PodWord(OLD), "default-zone-2-0": PodWord(OLD, seal="a1")},
        {SOURCE: PodWord(OLD), NEW_POD: PodWord(NEW)},  # The source was put back from a snapshot.
        {SOURCE: PodWord(OLD), NEW_POD: PodWord(OLD)},  # The new pod may have the last replicas.
    ],
)
def test_nothing_else_is(words):
    actions = plan_handover(two_generations(words), {}).actions

    assert not any(isinstance(action, Delete | DeleteClaim) for action in actions)


def test_supervisors_restart_only_when_no_pod_of_the_copy_could_be_followed():
    recovery = two_generations({SOURCE: PodWord(OLD)}, claims=())
    ending = with_pod(recovery.present, 0, is_ending=True)

    def removes_record(present):
        actions = plan_handover(replace(recovery, present=present), {}).actions
        return any(isinstance(action, AnnotateClaim) for action in actions)

    assert not removes_record(ending) and removes_record(replace(ending, pods=()))


def test_the_supervisor_of_a_cancelled_copy_is_believed_while_the_sources_are_silent():
    assert deleted_claims(two_generations({}, "CANCELLED")) == [f"data-{NEW_POD}"]


def test_an_acceptance_deletes_the_claim_with_the_record_last():
    claims = deleted_claims(two_generations({}, "ACCEPTED", incarnation=NEW))

    assert claims == [f"data-default-zone-{number}-0" for number in (2, 3, 1)]


def test_the_acceptance_of_another_recovery_deletes_nothing():
    recovery = two_generations({}, incarnation=NEW)

    assert not deleted_claims(replace(recovery, statuses=(RecoveryStatus("b2", "ACCEPTED"),)))


@pytest.mark.parametrize(
    "state, reason, command",
    [
        ("COPYING", "RecoveryCopies", "--confirm a1"),
        ("FAILED", "RecoveryFailed", "--cancel a1"),
        ("RECOVERED", "AcceptanceAwaited", "--accept a1"),
    ],
)
def test_a_recovery_of_tables_gets_its_next_command_and_no_pods(state, reason, command):
    present = observed(FIRST, incarnation=OLD)
    recovery = ObservedRecovery(FIRST, present, {}, {}, (RecoveryStatus("a1", state),))

    assert not plan_handover(recovery, {}).actions
    assert said(recovery).startswith(reason) and f"kubectl stator recover {command}" in said(
        recovery
    )


def test_a_new_pod_without_room_is_named():
    recovery = two_generations({SOURCE: PodWord(OLD, seal="a1")})
    present = with_pod(recovery.present, 0, obstacle="Unschedulable: 1 Insufficient memory")

    text = said(replace(recovery, present=present))

    assert f"Pod {NEW_POD} does not start: Unschedulable: 1 Insufficient memory" in text
