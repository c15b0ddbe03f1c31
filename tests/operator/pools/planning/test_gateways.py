"""What a pool says of its gateways' autoscaler."""

from __future__ import annotations

from dataclasses import astuple, replace

import pytest

from samples.sample_pool import a_pool, observed
from stator_operator.pools.observation import ObservedAutoscaler
from stator_operator.pools.planning.actions import Plan
from stator_operator.pools.planning.gateways import gateway_conditions, plan_gateways
from stator_operator.resources.storage_pool import GatewayScaling


@pytest.mark.parametrize(
    "reason, said",
    [
        ("FailedGetResourceMetric", "NoMetrics"),
        ("TooManyReplicas", "AtMaximum"),
        ("ValidMetricFound", "WithinTargets"),
        ("FailedGetScale", "NotAsked"),
    ],
)
def test_the_autoscalers_reason_decides_the_condition(reason: str, said: str) -> None:
    pool = replace(a_pool(), gateway_scaling=object())
    seen = replace(observed(pool), autoscaler=ObservedAutoscaler("uid", frozenset([reason])))

    assert [each.reason for each in gateway_conditions(pool, seen)] == [said]


SCALING = replace(a_pool(), gateway_scaling=GatewayScaling(9, 0.3))


def actions(pool, replicas):
    seen = observed(pool, gateway_replicas=replicas, autoscaler=ObservedAutoscaler("uid"))
    plan_gateways(pool, seen, draft := Plan())
    return draft.actions


@pytest.mark.parametrize(
    "is_suspended, found, applied",
    [(False, 7, (7, True)), (False, 0, (2, False)), (True, 7, (0, False))],
)
def test_the_number_that_the_autoscaler_has_set_is_not_written_over(is_suspended, found, applied):
    deployment, autoscaler = actions(replace(SCALING, is_suspended=is_suspended), found)
    assert (deployment.body["spec"]["replicas"], deployment.if_unchanged) == applied
    assert autoscaler.body["kind"] == "HorizontalPodAutoscaler"


def test_without_auto_scaling_the_autoscaler_goes_and_the_spec_counts_again():
    deletion, deployment = actions(a_pool(), 7)
    assert (deletion.uid, deployment.body["spec"]["replicas"]) == ("uid", 2)


def test_the_condition_is_true_only_within_the_targets_and_absent_without_scaling():
    truths = {
        "FailedGetResourceMetric": False,
        "TooManyReplicas": False,
        "ValidMetricFound": True,
        None: None,
    }
    for reason, truth in truths.items():
        seen = observed(
            SCALING, autoscaler=reason and ObservedAutoscaler("uid", frozenset([reason]))
        )
        assert astuple(*gateway_conditions(SCALING, seen))[1] is truth
    for pool in (a_pool(), replace(SCALING, is_suspended=True)):
        assert gateway_conditions(pool, seen) == ()
