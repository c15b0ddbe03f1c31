"""What a pool says of its gateways' autoscaler."""

from __future__ import annotations

from dataclasses import replace

import pytest

from sample_pool import a_pool, observed
from stator_operator.pools.observation import ObservedAutoscaler
from stator_operator.pools.planning.gateways import gateway_conditions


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
