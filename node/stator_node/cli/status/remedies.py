"""What to do about each finding. A remedy is the first step, and its page has the others."""

from __future__ import annotations

from typing import Final, NamedTuple

from stator_core.features.monitoring.safeguards import Safeguard
from stator_core.problems import Cause
from stator_node.cli.status.verdict import Finding, Kind, Lack

PLAYBOOK: Final = "docs/production/playbook.md"
FINDING_THE_SERVER: Final = "docs/reference/cli.md#how-a-command-finds-its-server"
_REPLACE: Final = "If a pod's volume does not recover, run `kubectl stator replace POD`."


class Remedy(NamedTuple):
    """Without `manual`, the page is the runbook of the alert that has the finding's name."""

    text: str
    manual: str = ""


_OF_CAUSES: Final = {
    Cause.CHECK_OVERDUE: "Run `stator check --status` twice, to see whether the check advances.",
    Cause.CHECK_UNDECIDED: "Fix what `stator check --status` names. The check then goes on.",
    Cause.CLOCK_WRONG: "Fix NTP or chrony on that machine.",
    Cause.COLLECTION_TOO_LARGE: "Find the key with `stator hot`, and spread its items over "
    "several partition keys.",
    Cause.DISK_HANGING: "Look at the volume and at the machine's kernel log, and stop no other "
    f"node meanwhile. {_REPLACE}",
    Cause.DISK_SLOW: f"Check the volume's limits, and what else uses the device. {_REPLACE}",
    Cause.DISK_FULL: "Free some space, enlarge the volume, or delete items or a table. Writes "
    "resume by themselves.",
    Cause.FILE_DAMAGED: "Find out why the disk changes bytes. A cluster repairs the file from its "
    "other copies. With one process, stop it and run `stator verify`.",
    Cause.KEY_TOO_HOT: "Find the key with `stator hot`. Cache its reads, or spread its writes over "
    "several keys.",
    Cause.LINK_CUT: "Check NetworkPolicies, firewalls and routes between both ends, in both "
    "directions.",
    Cause.MESSAGE_TOO_LARGE: "Send fewer or smaller values in one request.",
    Cause.OBJECT_STORE_FAILING: "Check the object store and its credentials. If only one pod is "
    "named, check that pod's network.",
    Cause.SUPERVISOR_RESIGNED: "Fix what that supervisor names, or delete its pod.",
    Cause.VOLUME_REWOUND: "Replace the volume, recover, or restore from the archive.",
    Cause.VOLUME_SEALED: "Run `stator recover`, which says what the recovery waits for.",
    Cause.VOLUME_SUPERSEDED: "Replace the volume, or stop the later pool and recover from it.",
}
_PROBLEMS: Final = {
    **{cause.value: Remedy(text) for cause, text in _OF_CAUSES.items()},
    "NodeSilent": Remedy(
        "Find out why its process or machine does not answer, and stop no other node meanwhile. "
        "On Kubernetes, begin with `kubectl describe pod POD`.",
        f"{PLAYBOOK}#statorpoolnotready",
    ),
    "NoLeader": Remedy(
        "An election takes seconds. If this lasts, bring the silent nodes back. If two zones are "
        "lost for good, `stator recover` goes on without them.",
        f"{PLAYBOOK}#two-zones-are-down",
    ),
    "ReplicasLacking": Remedy(
        "Bring back the node of the zone that lacks the copy, or add one there. Stop no other "
        "node meanwhile."
    ),
    "ArchiveFails": Remedy(
        "Check the object store, its credentials and its keys. The archive catches up by itself."
    ),
    "GlobalTableFails": Remedy("Fix what is named here. `stator regions status` shows each link."),
    "RegionsDiffer": Remedy(
        "Repair the items with `stator regions compare --table TABLE`, and check the table again.",
        "docs/checks/check-a-table.md",
    ),
    "TriggerFails": Remedy("Read the function's log, and check that the function can be reached."),
    "KeyAway": Remedy("Put the key back, or enable it. Do not replace a volume."),
    "TableThrottled": Remedy(
        "Run `stator callers TABLE`, whose first row uses most of the units. Slow that client "
        "down, or raise the table's units."
    ),
    "GatewaysOverloaded": Remedy(
        "Find the busiest client with `stator callers`. Slow it down, or add gateways."
    ),
    "TableRequestsFail": Remedy(
        "Look for the cause among the other findings and the last hour, and then in the gateways' "
        "logs. `stator callers TABLE` shows who gets which error."
    ),
    # Only `kubectl stator status` finds the following, in the pool's conditions.
    "PoolNotReady": Remedy("Run `kubectl describe pod` for the pods that are not ready."),
    "NotAccepted": Remedy("Change what the message names."),
    "NoStandby": Remedy("Make room for a second supervisor in another zone, or read its log."),
    "TeamAtQuota": Remedy("Have the team delete data, or raise its `quota.storage`."),
    "UpgradeStopped": Remedy("Read that pod's log and Events, and fix the cause or roll back."),
    "Suspended": Remedy(
        "Remove `suspend: true` from the pool's spec when it is to serve again.",
        "docs/production/change-a-pool.md#maintenance-and-fencing",
    ),
}
_MISSING: Final = {
    "Unreachable": Remedy(
        "Check that the server runs and does not hang, and that --endpoint-url or --folder names "
        "it. For a pool, `kubectl stator status` needs no gateway.",
        FINDING_THE_SERVER,
    ),
    "SupervisorSilent": Remedy(
        "Read the supervisors' logs: a supervisor needs storage nodes in two zones. If those hold "
        "nothing, it waits for all others, which may have the last copy: start them. Items may "
        "still be served meanwhile. After an election, ask again."
    ),
    "Denied": Remedy(
        "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to a key that is allowed these "
        "operations. `stator access explain` says why a policy refuses one.",
        "docs/reference/cli.md#stator-status",
    ),
    "Refused": Remedy(
        "Fix what the message names, and check that the address is Stator's.", FINDING_THE_SERVER
    ),
}
_NOTES: Final = {
    "NodeDraining": Remedy(
        "Wait until it holds no replica, or cancel the drain.",
        "docs/reference/cli.md#stator-cluster",
    ),
    "ReplicasMoving": Remedy(
        "Wait. `stator cluster status` shows the rate and the time left of each move.",
        "docs/production/change-a-pool.md#the-speed-of-moves",
    ),
    "SupervisorWaits": Remedy(
        "If this lasts, provide what the supervisor waits for.", f"{PLAYBOOK}#statorrepairslow"
    ),
    "UpgradeNotFinalized": Remedy(
        "Run `stator upgrade finalize` once you will not roll back.",
        "docs/production/upgrade.md#finalize",
    ),
    "BackupFails": Remedy("Fix the cause, delete that backup, and make another."),
    "TriggerLags": Remedy("If this lasts, fix what it waits for. `stator triggers` shows its lag."),
    "TriggerHasDeadLetters": Remedy(
        "List those that are left with `stator triggers dead-letters UUID`, fix the function, and "
        "send them again with `stator triggers redrive UUID`."
    ),
}
REMEDIES: Final = {Kind.PROBLEM: _PROBLEMS, Kind.MISSING: _MISSING, Kind.NOTE: _NOTES}
_OF_A_LATER_RELEASE: Final = Remedy("Follow the runbook in the manual of the server's release.")

_LACKS: Final[dict[str, tuple[str, str]]] = {
    Safeguard.THREE_ZONES: ("three zones on separate machines", "docs/production/install.md"),
    Safeguard.ARCHIVE: ("an archive apart from its data", "docs/backups/reference.md"),
    Safeguard.ACCESS_KEYS: ("access keys: it takes any key", "docs/access/keys.md"),
    Safeguard.TLS: ("TLS for clients", "docs/production/install.md#tls-for-clients"),
    Safeguard.ENCRYPTION: ("encryption at rest", "docs/encryption/encrypt-at-rest.md"),
    Safeguard.ALERTS: ("alerts", f"{PLAYBOOK}#alerts"),
}


def lack(name: str) -> Lack:
    """Add the words and the page. An unknown name is a safeguard of a later release."""
    return Lack(name, *_LACKS.get(name, (name, "docs/index.md")))


def finding(name: str, detail: str) -> Finding:
    """Add the kind and the advice. An unknown name is a cause that a later release reports."""
    kind = next((kind for kind, known in REMEDIES.items() if name in known), Kind.PROBLEM)
    text, manual = REMEDIES[kind].get(name, _OF_A_LATER_RELEASE)
    return Finding(kind, name, (detail,), text, manual or f"{PLAYBOOK}#stator{name.lower()}")
