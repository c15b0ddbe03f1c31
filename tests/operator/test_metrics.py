"""The operator's metrics are text that Prometheus reads."""

from __future__ import annotations

from stator_operator.metrics import Metrics, PoolMetrics
from support.monitoring import sdk_page


def test_durations_are_counted_up_to_each_bound() -> None:
    metrics = Metrics()
    for seconds in (0.01, 0.2, 99.0):
        metrics.worked("StoragePool", seconds, failed=False)
    lines = metrics.text().splitlines()
    name = "stator_operator_reconcile_seconds"

    assert f'{name}_bucket{{kind="StoragePool",le="0.05"}} 1.0' in lines
    assert f'{name}_bucket{{kind="StoragePool",le="0.25"}} 2.0' in lines
    assert f'{name}_bucket{{kind="StoragePool",le="30.0"}} 2.0' in lines
    assert f'{name}_bucket{{kind="StoragePool",le="+Inf"}} 3.0' in lines
    assert f'{name}_count{{kind="StoragePool"}} 3.0' in lines
    assert f'{name}_sum{{kind="StoragePool"}} 99.21' in lines


def test_every_metric_says_what_it_is() -> None:
    metrics = Metrics()
    metrics.wrote("Service")
    metrics.worked("StoragePool", 1.0, failed=True)
    lines = metrics.text().splitlines()
    named = {line.split(" ")[2] for line in lines if line.startswith("# TYPE")}

    for line in lines:
        if not line.startswith("#"):
            name = line.partition("{")[0].partition(" ")[0]
            for ending in ("_bucket", "_sum", "_count"):
                name = name.removesuffix(ending)
            assert name in named
    assert 'stator_operator_api_writes_total{kind="Service"} 1.0' in lines


def test_a_certificates_end_is_a_metric_while_it_can_be_read() -> None:
    metrics = Metrics()
    metrics.pools["music", "default"] = PoolMetrics(1_795_000_000.0, 86_400, ("data-0",))
    name = "stator_operator_certificate_end_timestamp_seconds"

    assert f'{name}{{name="default",namespace="music"}} 1795000000.0\n' in metrics.text()
    metrics.pools["music", "default"] = PoolMetrics(None, 86_400, ("data-0",))
    assert f"{name}{{" not in metrics.text()


def test_conditions_are_metrics_and_go_with_their_object() -> None:
    metrics = Metrics()
    conditions = [{"type": "Ready", "status": "False"}, {"type": "Accepted", "status": "True"}]
    metrics.said("StoragePool", "music", "default", conditions)
    metrics.said("StoragePool", "music", "other", [{"type": "Ready", "status": "Unknown"}])
    name = 'stator_operator_condition{kind="StoragePool"'

    assert f'{name},name="default",namespace="music",type="Ready"}} 0' in metrics.text()
    assert f'{name},name="default",namespace="music",type="Accepted"}} 1' in metrics.text()
    assert f'{name},name="other",namespace="music",type="Ready"}} -1' in metrics.text()
    metrics.said("StoragePool", "music", "default", [])
    assert 'name="default"' not in metrics.text()


def test_a_pool_has_only_its_present_reasons_and_a_table_none():
    metrics = Metrics()
    for reason in ("PodsNotReady", "Suspended"):
        for kind in ("StoragePool", "Table"):
            metrics.said(kind, "a", "b", [{"type": "Ready", "status": "False", "reason": reason}])

    labels = 'kind="StoragePool",name="b",namespace="a",reason="Suspended",type="Ready"'
    assert [line for line in metrics.text().splitlines() if "reason=" in line] == [
        f"stator_operator_condition_reason{{{labels}}} 1.0"
    ]


def test_the_page_is_the_one_that_the_sdk_would_write() -> None:
    metrics = Metrics()
    metrics.lease_held = True
    metrics.worked("Table", 0.3, failed=True)
    metrics.said("StoragePool", "shop", "main", [{"type": "Ready", "status": "Unknown"}])
    metrics.pools["shop", "main"] = PoolMetrics(1_798.0, 7_776.0, ("data-0",))

    assert metrics.text() == sdk_page.page(metrics.taken())
