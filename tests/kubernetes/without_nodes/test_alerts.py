"""Alerts: Prometheus' own tool takes them, each fires when it should and rests when it should."""

from __future__ import annotations

import functools
import re
import subprocess
from collections import ChainMap
from pathlib import Path
from typing import Any

import pytest
import yaml

from stator_core.problems import Cause
from stator_operator.pools.planning.actions import Reason
from testbed.chart import CHART

RULES = CHART / "monitoring" / "alerts.yaml"
PAGE = CHART.parents[1] / "docs" / "production" / "playbook.md"
POOL = 'kind="StoragePool",namespace="music",name="default"'
VOLUME = 'namespace="music",persistentvolumeclaim="data-default-zone-1-0"'
ENDS = 'stator_operator_certificate_end_timestamp_seconds{namespace="music",name="default"}'
REQUESTS = 'stator_gateway_requests_total{namespace="music",operation="PutItem"'
LINK_UP = 'stator_replication_link_up{namespace="a",region="us-east-1"}'
LACKS = 'stator_replication_lacks_items{namespace="a",table="Music",reason="%s"}'
SKEW = 'stator_replication_clock_skew_seconds{namespace="a",region="us-east-1"}'
WEEK_MINUTES = 7 * 24 * 60
MINUTES = {
    "StatorUpgradeSlow": 370,
    "StatorCertificateEnds": 119,
    "StatorTableCostDoubled": WEEK_MINUTES + 120,
}
READY = f'stator_operator_condition{{{POOL},type="Ready"}}'
STANDBY = f'stator_operator_condition{{{POOL},type="StandbyReady"}}'
REPLICATED = f'stator_operator_condition{{{POOL},type="FullyReplicated"}}'


def condition_cases(kind, type_):
    series = f'stator_operator_condition{{kind="{kind}",namespace="a",name="b",type="{type_}"}}'
    return {series: "1x20 0x40"}, {series: "-1x57 0x2"}


def condition(kind, type_, value, reason="Any", name="b"):
    labels = f'kind="{kind}",namespace="a",name="{name}",type="{type_}"'
    return {
        f"stator_operator_condition{{{labels}}}": f"{value}x400",
        f'stator_operator_condition_reason{{{labels},reason="{reason}"}}': "1x400",
    }


def problem_cases(cause):
    def series(of):
        return f'stator_problem{{namespace="a",pod="b",cause="{of.value}"}}'

    others = {series(each): "1x60" for each in Cause if each is not cause}
    is_slow = cause in (Cause.COLLECTION_TOO_LARGE, Cause.KEY_TOO_HOT)  # They wait ten minutes.
    return {series(cause): "0x48 1x11" if is_slow else "0x57 1x2"}, {
        series(cause): "1x50 0x9",
        **others,
    }


def link_series(name, *pods):
    link = 'namespace="a",table="Music",receiving_region="us-east-1"'
    return {f'stator_replication_{name}{{{link},pod="{n}"}}': each for n, each in enumerate(pods)}


def journal_series(name, *pods):
    table = 'namespace="a",table="Music"'
    return {f'stator_journal_{name}{{{table},pod="{n}"}}': each for n, each in enumerate(pods)}


def trigger_series(name, values):
    return {f'stator_trigger_{name}{{namespace="a",function="a/b",trigger="1",pod="0"}}': values}


def lost(missed, dropped):
    missing = trigger_series("missed_records_total", missed)
    return missing | trigger_series("dropped_records_total", dropped)


def of_table(name, values, pool="one", **labels):
    labels = {"namespace": "a", "stator_dev_pool": pool, "table": "Music", **labels}
    return {f"stator_{name}{{{','.join(f'{k}={v!r}' for k, v in labels.items())}}}": values}


def units(consumed, allowed, **labels):
    """Two pods consume so much a second each."""
    labels["direction"] = "write"
    series = of_table("table_allowed_units", f"{allowed}x60", limit="Any", **labels)
    for pod in "ab":
        series |= of_table("table_consumed_units_total", f"0+{consumed * 60}x60", pod=pod, **labels)
    return series


def throttled(values, enforced="true", limit="ProvisionedThroughput"):
    labels = {"direction": "read", "limit": limit, "enforced": enforced}
    return of_table("table_throttle_events_total", values, **labels)


def hottest(share):
    return of_table("table_hottest_key_share", f"{share}x60", kind="throttled")


def answers(error):
    done = of_table("table_requests_total", "0+90x60")
    return done | of_table("table_requests_total", "0+10x60", error=error)


def latencies(operation, quick):
    """Of a thousand requests a minute, so many take 0.1 s at most."""
    series = {}
    for bound, count in (("0.1", quick), ("0.25", quick), ("1.0", 1_000), ("+Inf", 1_000)):
        labels = {"operation": operation, "le": bound}
        series |= of_table("table_request_seconds_bucket", f"0+{count}x60", **labels)
    return series


def activities(status, values):
    return of_table("table_scaling_activities_total", values, direction="read", status=status)


def cost(before, now, **labels):
    values = f"{before}x200 _x{WEEK_MINUTES - 201} {now}x120"
    return of_table("table_cost_dollars_per_month", values, mode="on_demand", **labels)


def alarm(name, state="ALARM"):
    return of_table("alarm_state", "1x60", alarm=name, state=state)


# By alert: series under which it fires in the end, and series under which it does not.
CASES: dict[str, tuple[dict[str, str], dict[str, str]]] = {
    "StatorOperatorAway": (
        {"stator_operator_lease_held": "0x60"},
        {
            'stator_operator_lease_held{pod="a"}': "1x60",
            'stator_operator_lease_held{pod="b"}': "0x60",
        },
    ),
    "StatorOperatorFails": (
        {'stator_operator_reconcile_failures_total{kind="StoragePool"}': "0+1x60"},
        {'stator_operator_reconcile_failures_total{kind="StoragePool"}': "0x30 2x30"},
    ),
    "StatorOperatorWatchBehind": (
        {'stator_operator_watch_is_behind{kind="Pod"}': "1x60"},
        {'stator_operator_watch_is_behind{kind="Pod"}': "0x58 1x2"},
    ),
    "StatorPoolNotReady": ({READY: "1x20 0x40"}, {READY: "0x5 1x55"}),
    **{f"Stator{each.value}": problem_cases(each) for each in Cause},
    "StatorReplicasLacking": ({REPLICATED: "0x60"}, {REPLICATED: "-1x60"}),
    "StatorRepairSlow": (
        {'stator_under_replicated_seconds{namespace="music"}': "0+60x60"},
        {'stator_under_replicated_seconds{namespace="music"}': "0+60x39 0+60x20"},
    ),
    "StatorSupervisorSilent": ({REPLICATED: "-1x60"}, {REPLICATED: "0x60"}),
    "StatorNoStandby": (
        {STANDBY: "0x60", REPLICATED: "1x60"},
        {STANDBY: "0x60", REPLICATED: "-1x60"},
    ),
    "StatorPoolUnmanaged": condition_cases("StoragePool", "Managed"),
    "StatorUpgradeStopped": (
        condition("StoragePool", "Upgrading", 0, "UpgradePaused"),
        condition("StoragePool", "Upgrading", 0, Reason.UPGRADE_QUEUED),
    ),
    "StatorUpgradeSlow": (
        condition("StoragePool", "Upgrading", 1, Reason.UPGRADE_ROLLS),
        condition("StoragePool", "Upgrading", 1, Reason.ROLL_STALLED),
    ),
    "StatorNotAccepted": (
        {f'stator_operator_condition{{{POOL},type="Accepted"}}': "0x60"},
        {f'stator_operator_condition{{{POOL},type="Accepted"}}': "1x60"},
    ),
    # promtool begins at the epoch.
    "StatorCertificateEnds": ({ENDS: "600000x120"}, {ENDS: "6000000x120"}),
    "StatorRequestsFail": (
        {
            f'{REQUESTS},error=""}}': "0+900x60",
            f'{REQUESTS},error="InternalServerError"}}': "0+100x60",
        },
        {
            f'{REQUESTS},error=""}}': "0+900x60",
            f'{REQUESTS},error="ConditionalCheckFailedException"}}': "0+900x60",
        },
    ),
    "StatorRequestsDenied": (
        {
            f'{REQUESTS},error=""}}': "0+800x60",
            f'{REQUESTS},error="AccessDeniedException"}}': "0+50x60",
            f'{REQUESTS},error="UnrecognizedClientException"}}': "0+50x60",
        },
        {
            f'{REQUESTS},error=""}}': "0+900x60",
            f'{REQUESTS},error="AccessDeniedException"}}': "0+50x60",
        },
    ),
    "StatorAccountStale": (
        of_table("account_age_seconds", "0+60x60") | of_table("account_signers", "3x60"),
        of_table("account_age_seconds", "0+60x60") | of_table("account_signers", "0x60"),
    ),
    "StatorVolumeNearlyFull": (
        {
            f"kubelet_volume_stats_available_bytes{{{VOLUME}}}": "10x60",
            f"kubelet_volume_stats_capacity_bytes{{{VOLUME}}}": "100x60",
            f"stator_operator_volume_claim{{{VOLUME}}}": "1x40 stale",
        },
        # Somebody else's volume, beside a pool.
        {
            f"kubelet_volume_stats_available_bytes{{{VOLUME}}}": "10x60",
            f"kubelet_volume_stats_capacity_bytes{{{VOLUME}}}": "100x60",
            'stator_operator_volume_claim{namespace="music",persistentvolumeclaim="a"}': "1x60",
            READY: "1x60",
        },
    ),
    "StatorTeamAtQuota": condition_cases("StoragePool", "WithinStorageQuota"),
    "StatorArchiveFails": condition_cases("StoragePool", "Archiving"),
    "StatorKeyAway": condition_cases("StoragePool", "KeysAvailable"),
    "StatorBackupFails": condition_cases("ScheduledBackup", "Succeeded"),
    "StatorExportFails": condition_cases("ScheduledExport", "Accepted"),
    "StatorRehearsalFails": condition_cases("Rehearsal", "Succeeded"),
    "StatorRegionUnreachable": ({LINK_UP: "0x60"}, {LINK_UP: "1x57 0x2"}),
    "StatorReplicationLags": (
        link_series("lag_seconds", "0x60", "0+60x60"),
        link_series("lag_seconds", "40x60", "40x60"),
    ),
    "StatorReplicationBacklog": (
        link_series("pending", "60000x60", "60000x60"),
        link_series("pending", "0x55 900000x5"),
    ),
    "StatorTableLacksItems": ({LACKS % "Behind": "1x60"}, {LACKS % "Filling": "1x60"}),
    "StatorRegionClocksDiffer": ({SKEW: "-9x60"}, {SKEW: "0.2x60"}),
    "StatorGlobalTableFails": condition_cases("GlobalTable", "Replicating"),
    "StatorStrongTableHasNoLeader": (
        journal_series("has_leader", "1x55 0x5"),
        journal_series("has_leader", "0x60", "1x59 0"),
    ),
    "StatorStrongTableLogGrows": (
        journal_series("kept_entries", "0+5000x60"),
        journal_series("kept_entries", "0x55 900000x5"),
    ),
    "StatorTriggerLags": (
        trigger_series("lag_seconds", "0+60x60"),
        trigger_series("lag_seconds", "300x55 900x5"),
    ),
    "StatorTriggerFails": (
        trigger_series("errors_total", "0+1x60"),
        trigger_series("errors_total", "0x55 9x5"),
    ),
    "StatorTriggerHasDeadLetters": (
        trigger_series("dead_letters_total", "0x30 1x30"),
        trigger_series("dead_letters_total", "7x60"),
    ),
    "StatorTriggerLosesRecords": (lost("0x60", "0x30 1x30"), lost("7x60", "7x60")),
    "StatorKinesisSkipsRecords": (
        trigger_series("skipped_records_total", "0x30 1x30"),
        trigger_series("skipped_records_total", "7x60"),
    ),
    "StatorTriggerNotAccepted": condition_cases("Trigger", "Accepted"),
    "StatorTableNearItsUnits": (
        units(48, 100, index="by-a") | units(1, 1_000),
        units(40, 100) | units(40, 100, index="by-a") | units(40, 100, pool="two"),
    ),
    "StatorTableThrottled": (
        throttled("0+5x60"),
        throttled("0x55 900x5") | throttled("0+5x60", "false"),
    ),
    "StatorTableWouldBeThrottled": (throttled("0+5x60", "false"), throttled("0+5x60")),
    "StatorKeyIsHot": (
        hottest(0.9) | throttled("0+5x60", limit="KeyRangeThroughput"),
        hottest(0.9) | throttled("0+5x60"),
    ),
    "StatorTableRequestsFail": (answers("ServiceUnavailable"), answers("ThrottlingException")),
    "StatorTableSlow": (
        latencies("GetItem", 900),
        latencies("GetItem", 995) | latencies("Scan", 0),
    ),
    "StatorGatewaysOverloaded": (
        of_table("gateway_shed_requests_total", "0+5x30 150x30")
        | of_table("gateway_waiting_requests", "0x30 900x30"),
        of_table("gateway_shed_requests_total", "0x55 900x5")
        | of_table("gateway_waiting_requests", "20x55 900x5"),
    ),
    "StatorScalingAtMaximum": (
        of_table("table_scaling_at_maximum", "1x60", direction="read"),
        of_table("table_scaling_at_maximum", "0x50 1x10", direction="read"),
    ),
    "StatorScalingFails": (
        activities("Failed", "0x39 1x20") | activities("Successful", "3x60"),
        activities("Failed", "0x39 1x20") | activities("Successful", "3x44 4x15"),
    ),
    "StatorTableCostDoubled": (cost(100, 250), cost(100, 190) | cost(1, 50, table="Small")),
    "StatorAlarmFires": (
        alarm("orders"),
        alarm("orders", "OK") | alarm("TargetTracking-table/Music-AlarmLow-1"),
    ),
    "StatorDaxListsNearlyFull": (
        of_table("dax_attribute_lists_fullness", "0.85x60", limit="owner"),
        of_table("dax_attribute_lists_fullness", "0.75x60", limit="owner"),
    ),
    "StatorMetricsTruncated": (
        of_table("metrics_truncated", "1x60", family="stator_table_allowed_units"),
        of_table("metrics_truncated", "_x55 1x5", family="stator_table_allowed_units"),
    ),
}


def pool_without_pods(name, suspended):
    values = {"Ready": 0, "FullyReplicated": -1, "Accepted": 1, "Suspended": suspended}
    return dict(ChainMap(*(condition("StoragePool", *each, name=name) for each in values.items())))


def beside_a_large_pool(error):
    large = of_table("gateway_requests_total", "0+90000x200", pool="large")
    return large | of_table("gateway_requests_total", "0+10x200", error=error)


def certificate(days_left, days):
    lifetime = ENDS.replace("end_timestamp", "lifetime")
    return {ENDS: f"{days_left * 86_400}x200", lifetime: f"{days * 86_400}x200"}


# The series of a situation, and all alerts that it sets off.
SITUATIONS = {
    "a suspended pool": (pool_without_pods("b", 1), []),
    "a dead pool beside a suspended one": (
        pool_without_pods("b", 1) | pool_without_pods("c", 0),
        ["StatorPoolNotReady", "StatorSupervisorSilent"],
    ),
    "a Prometheus that honors no labels": (
        {READY.replace("}", f',exported_namespace="{each}"}}'): f"{each}x200" for each in (0, 1)},
        ["StatorPoolNotReady"],
    ),
    "a wrong Trigger": (condition("Trigger", "Accepted", 0), ["StatorTriggerNotAccepted"]),
    "a wrong ScheduledExport": (condition("ScheduledExport", "Accepted", 0), ["StatorExportFails"]),
    "a small pool fails": (beside_a_large_pool("ServiceUnavailable"), ["StatorRequestsFail"]),
    "a small pool denies": (beside_a_large_pool("AccessDeniedException"), ["StatorRequestsDenied"]),
    "one of two strong tables of a name has no leader": (
        of_table("journal_has_leader", "0x200") | of_table("journal_has_leader", "1x200", "two"),
        ["StatorStrongTableHasNoLeader"],
    ),
    "a short certificate before its renewal": (certificate(4, 9), []),
    "a short certificate that is not renewed": (certificate(2, 9), ["StatorCertificateEnds"]),
    "a paused GlobalTable": (condition("GlobalTable", "Replicating", 0, "Paused"), []),
    "auto scaling keeps failing for one reason": (
        activities("Failed", "0x9 1x190") | of_table("table_scaling_failing", "0x9 1x190"),
        ["StatorScalingFails"],
    ),
}


@functools.cache
def alerts() -> dict[str, Any]:
    (group,) = yaml.safe_load(RULES.read_text())["groups"]
    return {each["alert"]: each for each in group["rules"]}


def evaluate(promtool, folder, rules, interval, series, **checks):
    given = [{"series": name, "values": figures} for name, figures in series.items()]
    tests = [{"interval": "1m", "input_series": given, **checks}]
    file = folder / "test.yaml"
    file.write_text(
        yaml.safe_dump(
            {"rule_files": [str(rules)], "evaluation_interval": interval, "tests": tests}
        )
    )
    return subprocess.run(
        [promtool, "test", "rules", file], capture_output=True, text=True, check=False
    )


def test_prometheus_takes_the_rules(promtool: Path) -> None:
    done = subprocess.run(
        [promtool, "check", "rules", RULES], capture_output=True, text=True, check=False
    )

    assert done.returncode == 0, done.stdout + done.stderr
    assert f"{len(alerts())} rules found" in done.stdout


@pytest.mark.parametrize("fires", [True, False], ids=["fires", "rests"])
@pytest.mark.parametrize("alert", CASES)
def test_an_alert_fires_when_it_should(
    promtool: Path, tmp_path: Path, alert: str, fires: bool
) -> None:
    series = CASES[alert][0 if fires else 1]
    # promtool compares all alerts of a name; an empty list says that there are none.
    expected: dict[str, Any] = {
        "eval_time": f"{MINUTES.get(alert, 60)}m",
        "alertname": alert,
        "exp_alerts": [],
    }
    rules = tmp_path / "rules.yaml"  # The other rules would take most of the time.
    rules.write_text(yaml.safe_dump({"groups": [{"name": "one", "rules": [alerts()[alert]]}]}))
    interval = "1h" if alert == "StatorTableCostDoubled" else "1m"

    done = evaluate(promtool, tmp_path, rules, interval, series, alert_rule_test=[expected])

    said = done.stdout + done.stderr
    if not fires:
        assert done.returncode == 0, said
        return
    _, _, got = said.partition("got:")
    assert f'alertname="{alert}"' in got, said
    assert "no value" not in got, "a label that the series do not have"


@pytest.mark.parametrize("situation", SITUATIONS)
def test_a_situation_sets_off_its_alerts_once_and_no_others(promtool, tmp_path, situation):
    series, names = SITUATIONS[situation]
    series = series | {"stator_operator_lease_held": "1x200"}
    firing = {
        "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": "3h",
        "exp_samples": [{"labels": f'{{alertname="{each}"}}', "value": 1} for each in names],
    }

    done = evaluate(promtool, tmp_path, RULES, "10m", series, promql_expr_test=[firing])

    assert done.returncode == 0, done.stdout + done.stderr


def test_every_alert_is_shown_to_fire_and_has_its_page() -> None:
    headings = re.findall(r"^### (Stator\w+)$", PAGE.read_text(), re.M)

    assert set(CASES) == set(alerts())
    assert headings == list(alerts())


@pytest.mark.parametrize("alert", CASES)
def test_an_alert_links_to_a_whole_runbook(alert: str) -> None:
    runbook = PAGE.read_text().split(f"### {alert}\n")[1].split("\n##")[0]
    parts = re.findall(r"(?:\*\*|<!-- )(Clients|in a cluster|Remedy|The alert ends)", runbook)

    assert parts == ["Clients", "in a cluster", "Remedy", "The alert ends"]
    link = alerts()[alert]["annotations"]["runbook_url"]
    assert link == f"docs/production/playbook.md#{alert.lower()}"
