"""`kubectl stator status` has the verdict of `stator status`, and what only Kubernetes knows."""

import json

import pytest

from node.cli.kubectl import sample_pool_objects as sample
from node.cli.kubectl.scripted_kubectl import ScriptedKubectl
from node.cli.status.sample_answers import WELL, problem
from stator_node.cli.kubectl.kubectl import Kubectl
from stator_node.cli.kubectl.pool_verdict import verdict_of
from stator_node.cli.kubectl.pool_view import PoolView
from stator_node.cli.status.findings import judge

LEADER = "default-supervisor-0"
UNHEALTHY = "Healthy", "False", "DiskSlow"


def view(*conditions, leader=LEADER):
    told = [
        dict(zip(("type", "status", "reason"), it, strict=True), message="m") for it in conditions
    ]
    pool = sample.pool() | {"status": {"conditions": told}}
    return PoolView(pool, tuple(sample.pods()), reason="nobody answers", leader=leader)


def ending(tmp_path, code, printed="", complaint=""):
    """Return a kubectl whose command in the pod ends like this."""
    (tmp_path / "out").write_text(printed)
    (tmp_path / "err").write_text(complaint)
    program = tmp_path / "kubectl"
    program.write_text(f"#!/bin/sh\ncat '{tmp_path}/out'; cat '{tmp_path}/err' >&2; exit {code}\n")
    program.chmod(0o755)
    return Kubectl((), str(program))


def names(verdict):
    return [each.name for each in verdict.findings]


def test_it_has_the_findings_of_stator_status_although_that_exits_with_1(tmp_path):
    own = judge("it", WELL | {"storage": WELL["storage"] | {"Problems": [problem("DiskFull")]}})

    verdict = verdict_of(ending(tmp_path, 1, json.dumps(own.to_json())), view(UNHEALTHY))

    assert (verdict.parts, verdict.findings) == (own.parts, own.findings)


@pytest.mark.parametrize(
    "condition, found",
    [
        (("Ready", "True", "AllPodsServe"), []),
        (("Ready", "False", "PodsNotReady"), ["PoolNotReady"]),
        (("Upgrading", "False", "NewestFormat"), []),
        (("Upgrading", "True", "RollStalled"), ["UpgradeStopped"]),
        (("Suspended", "True", "Suspended"), ["Suspended"]),
    ],
)
def test_conditions_add_what_the_supervisor_cannot_know(condition, found, tmp_path):
    kubectl = ending(tmp_path, 0, json.dumps(judge("it", WELL).to_json()))

    assert names(verdict_of(kubectl, view(condition))) == found


def test_conditions_stand_in_for_a_silent_or_missing_supervisor(tmp_path):
    failing = ending(tmp_path, 137, complaint="command terminated")

    assert names(verdict_of(failing, view(UNHEALTHY))) == ["DiskSlow", "SupervisorSilent"]
    assert names(verdict_of(failing, view(UNHEALTHY, leader=None))) == [
        "DiskSlow",
        "SupervisorSilent",
    ]


def test_a_pod_that_hangs_is_given_up(tmp_path):
    (told := ScriptedKubectl(tmp_path)).tell(["exec"], None)

    verdict = verdict_of(Kubectl((), str(told.program)).within(0.1), view())

    assert verdict.health == "unknown"
    assert verdict.findings[0].details == (f"{LEADER}: kubectl exec did not end in time",)


@pytest.mark.parametrize(
    "code, printed, complaint, lacks",
    [
        (0, "prometheusrule.monitoring.coreos.com/stator\n", "", []),
        (0, "", "", ["Alerts"]),
        (1, "", 'error: the server doesn\'t have a resource type "prometheusrules"', ["Alerts"]),
        (1, "", "Error from server (Forbidden): prometheusrules is forbidden", []),
    ],
)
def test_alerts_are_lacking_only_if_that_is_known(code, printed, complaint, lacks, tmp_path):
    verdict = verdict_of(ending(tmp_path, code, printed, complaint), view(leader=None))

    assert [lack.name for lack in verdict.lacks] == lacks
