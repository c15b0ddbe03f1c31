"""Plans the generations of a pool that is being recovered, and says what it waits for. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.pools.generations import Handover
from stator_operator.pools.observation import Departure, ObservedClaim, ObservedPod, ObservedPool
from stator_operator.pools.planning.actions import (
    Action,
    AnnotateClaim,
    Apply,
    Delete,
    DeleteClaim,
    DrainNode,
    RestartPod,
)
from stator_operator.pools.planning.sets import is_foreign
from stator_operator.pools.upgrade_queue import Present, with_present_template
from stator_operator.quorum_recovery.evidence import (
    accepted_generations,
    copy_cancelled,
    is_cancelled,
    result_accepted,
)
from stator_operator.quorum_recovery.observation import (
    ObservedRecovery,
    RecoveryStatus,
    successor_text,
)
from stator_operator.resources.storage_pool import Pool

RECOVERING: Final = "Recovering"
COMMAND: Final = "kubectl stator recover"


def plan_handover(recovery: ObservedRecovery, children: Present) -> Handover:
    if (undoing := _cancellation(recovery, children)) is not None:
        return undoing
    if (beginning := _beginning(recovery)) is not None:
        return beginning
    if plans := accepted_generations(recovery):
        return _acceptance(recovery, plans, children)
    actions = [*_mark_further_sources(recovery), *_keep_earlier_sets(recovery, children)]
    actions += _release_stranded(recovery)
    if recovery.result_serves:
        actions += _vacate(recovery.present.earlier_claims, recovery)
    if recovery.sources:
        actions += (Delete("Pod", name, uid) for name, uid in recovery.cut_off)
    return Handover(tuple(actions), _progress(recovery))


def _beginning(recovery: ObservedRecovery) -> Handover | None:
    """Begin a generation if a pod of the present one is sealed.

    A pod that has missed a cancellation is sealed too, and so is a volume from before an earlier
    recovery. Neither begins anything.
    """
    open_plans = {status.plan_id for status in recovery.statuses if status.is_open}
    generation = max((recovery.pool.storage_generation, *recovery.others)) + 1
    for claim in recovery.present.claims:
        word = recovery.word_of(claim)
        is_lost = not (recovery.present.incarnation or recovery.is_superseded(word.incarnation))
        if word.seal and (is_lost or word.seal in open_plans) and not claim.is_ending:
            text = f"recovery {word.seal} has sealed pod {claim.pod_name}: the pool needs new pods"
            mark = _mark(claim, successor_text(generation, word.seal))
            return Handover((mark,), _said("SourcesSealed", text), changes_generation=True)
    return None


def _mark_further_sources(recovery: ObservedRecovery) -> Iterator[Action]:
    text = successor_text(recovery.pool.storage_generation, recovery.plan_id)
    for claim in recovery.present.earlier_claims if recovery.plan_id else ():
        if recovery.word_of(claim).seal == recovery.plan_id and claim.successor != text:
            yield _mark(claim, text)


def _acceptance(recovery: ObservedRecovery, plans: dict[int, str], children: Present) -> Handover:
    head = f"recovery {plans[max(plans)]} is accepted, and the earlier claims are deleted"
    if (evidence := result_accepted(recovery)) is None:
        claims = recovery.claims_of(plans)
        actions = *_keep_earlier_sets(recovery, children), *_vacate(claims, recovery)
        return Handover(actions, _said("RecoveryAccepted", head + _when_vacated(claims, recovery)))
    sets = [
        deletion
        for number, generation in recovery.others.items()
        if number in plans
        for deletion in _delete_sets(replace(recovery.pool, storage_generation=number), generation)
    ]
    return Handover((*sets, *map(DeleteClaim, evidence)), _said("RecoveryAccepted", head))


def _cancellation(recovery: ObservedRecovery, children: Present) -> Handover | None:
    """Delete the present generation, and then let the earlier one be the present one again."""
    if not is_cancelled(recovery):
        return None
    present = recovery.present
    head = f"recovery {recovery.plan_id} is cancelled, and its pods and claims are deleted"
    actions = list(_keep_earlier_sets(recovery, children))
    if (evidence := copy_cancelled(recovery)) is None:
        if present.incarnation is None:
            return None  # The pods have joined the earlier pool, which has lost its majority again.
        actions += _vacate(present.claims, recovery)
        head += _when_vacated(present.claims, recovery)
    else:
        used = [pod for pod in recovery.other_pods if _is_of_copy(pod, recovery)]
        removals = [*_delete_sets(recovery.pool, present), *map(DeleteClaim, evidence)]
        actions += removals
        actions += (Delete("Pod", pod.name, pod.uid) for pod in used if not pod.is_ending)
        actions += (_force(pod) for pod in present.pods if _is_stranded(pod))
        if not (removals or used or present.pods):
            actions += _return_to_sources(recovery)
    return Handover(tuple(actions), _said("RecoveryCancelled", head), changes_generation=True)


def _is_of_copy(pod: ObservedPod, recovery: ObservedRecovery) -> bool:
    return pod.name in recovery.words and recovery.words[pod.name].is_provisional


def _return_to_sources(recovery: ObservedRecovery) -> Iterator[Action]:
    """Restart the supervisors, which have followed the copy, and then remove the record."""
    for pod in recovery.present.supervisors.pods:
        if not pod.is_ending:
            yield Delete("Pod", pod.name, pod.uid)
    # A source that answers is the evidence, so its annotation goes last.
    for claim in sorted(recovery.sources, key=lambda claim: claim.pod_name in recovery.words):
        yield _mark(claim, None)


def _keep_earlier_sets(recovery: ObservedRecovery, children: Present) -> Iterator[Action]:
    """Keep the earlier pods as they are, except in a suspended pool and once their claims go.

    A set is made again if it went with its StoragePool.
    """
    for number, generation in recovery.others.items():
        pool = replace(recovery.pool, storage_generation=number)
        zones = {found.zone for found in generation.sets}
        for zone in sorted(zones | {claim.zone for claim in generation.claims}):
            found = generation.set_of(zone)
            if is_foreign(pool, found) or (found is not None and found.is_ending):
                continue
            pods = _pods_with_data(zone, generation)
            if found is None:
                if pods and not pool.is_suspended:
                    yield Apply(stateful_set(pool, zone, pods))
            elif not pods:
                yield Delete("StatefulSet", pool.set_name(zone), found.uid)
            else:
                same = replace(
                    pool, volume_size=found.volume_size, storage_class=found.storage_class
                )
                body = stateful_set(same, zone, 0 if pool.is_suspended else found.pods or pods)
                yield Apply(with_present_template(body, children))


def _pods_with_data(zone: str, generation: ObservedPool) -> int:
    ordinals = [
        claim.ordinal
        for claim in generation.claims
        if claim.zone == zone and not claim.is_ending and claim.departure is not Departure.EMPTY
    ]
    return max(ordinals, default=-1) + 1


def _delete_sets(pool: Pool, generation: ObservedPool) -> Iterator[Action]:
    for found in generation.sets:
        if not (found.is_ending or is_foreign(pool, found)):
            yield Delete("StatefulSet", pool.set_name(found.zone), found.uid)


def _release_stranded(recovery: ObservedRecovery) -> Iterator[Action]:
    """Stop waiting for the lost machines of pods whose claims are being deleted."""
    for generation in recovery.others.values():
        for pod in generation.pods:
            claim = generation.claim_of(pod.name)
            if _is_stranded(pod) and (claim is None or claim.is_ending):
                yield _force(pod)


def _is_stranded(pod: ObservedPod) -> bool:
    return pod.is_ending and pod.lost_seconds is not None


def _force(pod: ObservedPod) -> Action:
    return RestartPod(pod.name, pod.uid, at_once=True)


def _vacate(claims: tuple[ObservedClaim, ...], recovery: ObservedRecovery) -> Iterator[Action]:
    """Move the serving pool off these volumes. It takes any empty pod, of whatever generation."""
    for node in recovery.nodes_on(claims):
        if node.is_heard and not node.is_draining:
            yield DrainNode(node.node_id)


def _when_vacated(claims: tuple[ObservedClaim, ...], recovery: ObservedRecovery) -> str:
    pods = ", ".join(sorted({node.pod for node in recovery.nodes_on(claims)}))
    return f" once the pool has moved its replicas off {pods}"


def _mark(claim: ObservedClaim, text: str | None) -> Action:
    return AnnotateClaim(claim.name, claim.uid, naming.SUCCESSOR_ANNOTATION, text)


def _progress(recovery: ObservedRecovery) -> tuple[Condition, ...]:
    """Say what the newest recovery that has not ended waits for, and the next command."""
    if open_statuses := [status for status in recovery.statuses if status.is_open]:
        return _progress_of(open_statuses[-1])
    if not (earlier := recovery.present.earlier_claims):
        return ()
    present, cancel = recovery.present, f"`{COMMAND} --cancel {recovery.plan_id}`"
    if any(
        recovery.word_of(claim).incarnation == present.incarnation for claim in recovery.sources
    ):
        text = f"the pool has its majority again, so nothing is copied: run {cancel}"
        return _said("SourcesSealed", text)
    if not recovery.plan_id or present.incarnation:
        names = ", ".join(sorted(claim.name for claim in earlier))
        text = f"no recovery is known to be done with the claims {names}: delete them when you are"
        return _said("EarlierClaimsKept", text)
    if any(claim.birth > max(source.birth for source in earlier) for claim in present.claims):
        text = f"the sources of recovery {recovery.plan_id} are kept, and no supervisor answers"
        return _said("AcceptanceAwaited", text)
    return _said("SourcesSealed", f"{_before_copy(recovery)}. To give it up, run {cancel}")


def _before_copy(recovery: ObservedRecovery) -> str:
    text = f"recovery {recovery.plan_id} copies once a supervisor and the new storage pods run"
    if stuck := [pod for pod in recovery.present.pods if pod.refusal or pod.obstacle]:
        pod = min(stuck, key=lambda pod: (not pod.lacks_room, pod.name))
        text += (
            f". One zone is enough, if it has room beside the earlier pods. Pod {pod.name} does not"
            f" start: {pod.refusal or pod.obstacle}"
        )
    return text


def _progress_of(status: RecoveryStatus) -> tuple[Condition, ...]:
    plan_id, detail = status.plan_id, status.message and f" ({status.message})"
    if status.state == "RECOVERED":
        text = (
            f"the result of recovery {plan_id} serves, and its sources are kept: check your data,"
            f" and then run `{COMMAND} --accept {plan_id}`"
        )
        return _said("AcceptanceAwaited", text)
    if status.state == "FAILED":
        text = f"recovery {plan_id} has failed{detail}: run `{COMMAND} --cancel {plan_id}`"
        return _said("RecoveryFailed", f"{text}, and plan again")
    text = f"recovery {plan_id} copies{detail}: `{COMMAND} --confirm {plan_id}` follows it"
    return _said("RecoveryCopies", text)


def _said(reason: str, text: str) -> tuple[Condition, ...]:
    return (Condition(RECOVERING, True, reason, text),)
