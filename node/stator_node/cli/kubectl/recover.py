"""`kubectl stator recover`: runs `stator recover` in a storage pod.

Such a pod is the only part of a pool that a recovery cannot do without. It has the certificates
and the network access to reach the others, so the right to execute in it is the authorization.
"""

from __future__ import annotations

import json
import sys
from functools import cached_property
from typing import TextIO

from stator_core.json_types import Json
from stator_node.cli.endpoint import Refused
from stator_node.cli.kubectl.command_line import PluginSettings
from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.pool_view import Object, generation_of
from stator_node.cli.kubectl.pools import find_pool
from stator_node.cli.quorum_recovery.dialogue import converse

STORAGE = "storage"
CLUSTER_FLAGS = ("--cluster-id=", "--seeds=", "--tls-")


def recover(kubectl: Kubectl, settings: PluginSettings, out: TextIO) -> None:
    """Raises KubectlFailed, NoSuchPool."""
    try:
        converse(_Asking(kubectl, settings).ask, settings, sys.stdin, out)
    except Refused as error:
        raise KubectlFailed(str(error)) from None


class _Asking:
    """Asks in one pod, and chooses again after a failure, since a copy may outlast that pod."""

    def __init__(self, kubectl: Kubectl, settings: PluginSettings) -> None:
        self._kubectl = kubectl
        self._settings = settings
        self._pod: Object | None = None

    @cached_property
    def _user(self) -> str:
        return self._kubectl.user()

    def ask(self, plan_id: str | None, wish: str | None) -> Json:
        """Raises Refused, NoSuchPool."""
        words = ["--output=json", *["--accept-empty"] * self._settings.accept_empty]
        words += ["--accept-outdated"] * self._settings.accept_outdated
        if plan_id is not None:
            words += f"--{(wish or 'confirm').lower()}={plan_id}", f"--user={self._user}"
        try:
            pod = self._pod = self._pod or self._running_pod()
            command = "stator", "recover", *_cluster_flags(pod), *words
            printed = self._kubectl.execute(pod["metadata"]["name"], STORAGE, *command)
        except KubectlFailed as error:
            self._pod = None
            raise Refused(str(error)) from None
        return dict(json.loads(printed))

    def _running_pod(self) -> Object:
        """Choose a pod that the command's own effect does not delete. Raises KubectlFailed.

        An acceptance ends the earlier generations. A cancellation ends the newest.
        """
        view = find_pool(self._kubectl, self._settings.pool)
        pods = {pod["metadata"]["name"]: pod for pod in view.pods_of(STORAGE)}
        if not pods:
            raise KubectlFailed(f"pool {view.name} has no storage pod")
        # Kubernetes may still show the pods of a lost machine as running, so each is tried.
        names = self._kubectl.execute_in_each(list(pods), STORAGE, "stator", "--version")
        choose = max if self._settings.accepted else min
        return choose((pods[name] for name in sorted(names)), key=generation_of)


def _cluster_flags(pod: Object) -> list[str]:
    return [
        word
        for container in pod["spec"]["containers"]
        for word in container.get("args", ())
        if container["name"] == STORAGE and word.startswith(CLUSTER_FLAGS)
    ]
