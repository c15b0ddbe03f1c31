"""`kubectl stator recover`: runs `stator recover` in a surviving storage pod.

Such a pod is the only part of a pool that a recovery cannot do without. It has the certificates
and the network access to reach the others, so the right to execute in it is the authorization.
"""

from __future__ import annotations

import json
import sys
from typing import TextIO

from stator_core.json_types import Json
from stator_node.cli.endpoint import Refused
from stator_node.cli.kubectl.command_line import PluginSettings
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.pools import find_pool
from stator_node.cli.quorum_recovery.dialogue import converse

STORAGE = "storage"
CLUSTER_FLAGS = ("--cluster-id=", "--seeds=", "--tls-")


def recover(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    """Raises KubectlFailed, NoSuchPool."""
    view = find_pool(kubectl, settings.pool)
    pods = {each["metadata"]["name"]: each for each in view.pods_of(STORAGE)}
    if not pods:
        raise KubectlFailed(f"pool {view.name} has no storage pod")
    # Kubernetes may still show the pods of a lost machine as running, so each is tried.
    running = sorted(kubectl.execute_in_each(list(pods), STORAGE, "stator", "--version"))
    flags = [
        word
        for container in pods[running[0]]["spec"]["containers"]
        for word in container.get("args", ())
        if container["name"] == STORAGE and word.startswith(CLUSTER_FLAGS)
    ]
    flags += ["--output=json", *["--accept-empty"] * settings.accept_empty]

    def ask(plan_id: str | None, wish: str | None) -> Json:
        step = [f"--{(wish or 'confirm').lower()}={plan_id}", f"--user={kubectl.user()}"]
        words = "stator", "recover", *flags, *(step if plan_id else ())
        return dict(json.loads(kubectl.execute(running[0], STORAGE, *words)))

    try:
        converse(ask, settings, sys.stdin, out)
    except Refused as error:
        raise KubectlFailed(str(error)) from None
