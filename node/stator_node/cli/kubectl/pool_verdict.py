"""The verdict of `kubectl stator status`: that of `stator status`, with the pool's conditions.

The conditions add what only Kubernetes knows. They also stand in for a supervisor that gives no
verdict, because the operator has made them of the same problems.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from stator_core.features.monitoring.safeguards import Safeguard
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.pool_view import PoolView
from stator_node.cli.kubectl.pools import status_in_leader
from stator_node.cli.status.remedies import finding, lack
from stator_node.cli.status.verdict import Finding, Verdict

# The finding that each of these conditions is, if it is false.
OF_KUBERNETES: Final = {
    "Accepted": "NotAccepted",
    "Ready": "PoolNotReady",
    "StandbyReady": "NoStandby",
    "KeysAvailable": "KeyAway",
    "WithinStorageQuota": "TeamAtQuota",
}
OF_SUPERVISOR: Final = {"FullyReplicated": "ReplicasLacking", "Archiving": "ArchiveFails"}
STOPPED_UPGRADES: Final = "RollStalled", "UpgradePaused"
NO_SUCH_KIND: Final = "doesn't have a resource type"  # as kubectl says it


def verdict_of(kubectl: Kubectl, view: PoolView) -> Verdict:
    """`view` is the result of `with_cluster`."""
    server, conditions = f"pool {view.name}", _conditions(view)
    if conditions.get("Suspended", {}).get("status") == "True":
        return Verdict.of(server, {}, [finding("Suspended", "its spec has ended all its pods")])
    told = _of_supervisor(kubectl, view)
    found = [*told.findings, *_of_conditions(conditions, is_told="storage" in told.parts)]
    lacks = (*told.lacks, lack(Safeguard.ALERTS)) if _lacks_alerts(kubectl) else told.lacks
    return replace(Verdict.of(server, told.parts, found), last_hour=told.last_hour, lacks=lacks)


def _lacks_alerts(kubectl: Kubectl) -> bool:
    """Return whether the chart's rules are known to be absent. A person may not be let to look."""
    rules = "prometheusrules.monitoring.coreos.com", "--selector=app.kubernetes.io/name=stator"
    try:
        return not kubectl("get", *rules, "--all-namespaces", "--output=name").strip()
    except KubectlFailed as error:
        return NO_SUCH_KIND in str(error)


def _conditions(view: PoolView) -> dict[str, dict[str, str]]:
    return {each["type"]: each for each in view.pool.get("status", {}).get("conditions", ())}


def _of_supervisor(kubectl: Kubectl, view: PoolView) -> Verdict:
    if view.leader is None:
        return Verdict("", {}, (finding("SupervisorSilent", view.reason),))
    try:
        printed, reason = status_in_leader(kubectl, view), "its answer cannot be read"
    except KubectlFailed as error:
        printed, reason = error.printed, str(error)  # Only a pool that is well exits with 0.
    try:
        return Verdict.from_json(json.loads(printed))
    except KeyError, TypeError, ValueError:
        return Verdict("", {}, (finding("SupervisorSilent", f"{view.leader}: {reason}"),))


def _of_conditions(conditions: dict[str, dict[str, str]], *, is_told: bool) -> Iterator[Finding]:
    """With `is_told`, the supervisor has said what it knows, and its word is the newer one."""
    names = OF_KUBERNETES if is_told else OF_KUBERNETES | OF_SUPERVISOR
    for kind, each in conditions.items():
        detail = f"{each['reason']}: {each['message']}".removesuffix(": ")
        if kind == "Upgrading" and each["reason"] in STOPPED_UPGRADES:
            yield finding("UpgradeStopped", detail)
        elif each["status"] == "False" and kind in names:
            yield finding(names[kind], detail)
        elif each["status"] == "False" and kind == "Healthy" and not is_told:
            yield finding(each["reason"], each["message"])
