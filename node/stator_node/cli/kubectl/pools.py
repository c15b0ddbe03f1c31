"""Finds pools and queries their supervisors.

In: `kubectl`. Out: `PoolView`. A supervisor is asked by `stator cluster` in its own pod, so nothing
of it is reachable from outside that was not before, and what may be asked is what may be executed.
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed
from stator_node.cli.kubectl.pool_view import POOL_LABEL, Object, PoolView, label_of

SUPERVISOR = "supervisor"


class NoSuchPool(Exception):
    """No pool, or more than one, is meant; the text says which there are."""


def find_pools(kubectl: Kubectl, name: str | None) -> list[PoolView]:
    """The pools of the namespace, or the one of that name. Raises NoSuchPool, KubectlFailed."""
    pools = kubectl.items("storagepools.stator.dev")
    names = [each["metadata"]["name"] for each in pools]
    if name is not None and name not in names:
        raise NoSuchPool(f"there is no StoragePool {name!r} in this namespace, but {names}")
    pods = kubectl.items("pods", f"--selector={POOL_LABEL}")
    return [
        PoolView(pool, tuple(each for each in pods if label_of(each, POOL_LABEL) == of))
        for pool, of in zip(pools, names, strict=True)
        if name in (None, of)
    ]


def find_pool(kubectl: Kubectl, name: str | None) -> PoolView:
    """The one pool that is meant. Raises NoSuchPool, KubectlFailed."""
    found = find_pools(kubectl, name)
    if len(found) != 1:
        names = [each.name for each in found]
        raise NoSuchPool(
            f"there are several pools, {names}: name one with --pool"
            if found
            else "there is no StoragePool in this namespace: name another with --namespace"
        )
    return found[0]


def with_cluster(kubectl: Kubectl, view: PoolView) -> PoolView:
    """The pool with what its leading supervisor says, or why none says anything."""
    try:
        leader, answer = _status(kubectl, view)
    except KubectlFailed as error:
        return replace(view, reason=str(error))
    return replace(view, cluster=answer, leader=leader).with_pod_names()


def ask(kubectl: Kubectl, view: PoolView, *words: str, last: str | None = None) -> Any:
    """What `stator cluster` says in the pool's leading supervisor. Raises KubectlFailed.

    `last` is an argument that may begin with a dash, as a table's name can.
    """
    names, options = _supervisors(view)
    if last is not None:
        options += ["--", last]
    leader = view.leader or (names[0] if len(names) == 1 else _status(kubectl, view)[0])
    return json.loads(kubectl.execute(leader, SUPERVISOR, "stator", "cluster", *words, *options))


def status_in_leader(kubectl: Kubectl, view: PoolView) -> str:
    """Return the JSON that `stator status` prints in `view.leader`. Raises KubectlFailed."""
    assert view.leader is not None
    return kubectl.execute(view.leader, SUPERVISOR, "stator", "status", *_supervisors(view)[1])


def audit_flags(kubectl: Kubectl, view: PoolView) -> list[str]:
    """Return the flags that record a command in the person's name, if the pool has an audit."""
    if (audit := view.pool.get("spec", {}).get("audit")) is None:
        return []
    sink = f"table:{audit['table']}" if "table" in audit else "-"
    return [f"--audit={sink}", f"--user={kubectl.user()}"]


def _status(kubectl: Kubectl, view: PoolView) -> tuple[str, Object]:
    """The pod that leads, and what it says. A deposed one may answer, with an older epoch."""
    names, options = _supervisors(view)
    printed = kubectl.execute_in_each(names, SUPERVISOR, "stator", "cluster", "status", *options)
    answers = [(pod, json.loads(text)) for pod, text in printed.items()]
    return max(answers, key=lambda each: (each[1].get("system") or {}).get("epoch", 0))


def _supervisors(view: PoolView) -> tuple[list[str], list[str]]:
    """Their pods, and the options of `stator cluster` there. Raises KubectlFailed."""
    pods = view.pods_of(SUPERVISOR)
    if not pods:
        raise KubectlFailed(f"pool {view.name} has no supervisor pod")
    names = [each["metadata"]["name"] for each in pods]
    return names, [f"--folder={_folder(pods[0])}", "--output=json"]


def _folder(pod: Object) -> str:
    """Where the supervisor has its directory, by its own command line."""
    for container in pod["spec"]["containers"]:
        for word in container.get("args", ()):
            if word.startswith("--folder="):
                folder: str = word.partition("=")[2]
                return folder
    raise KubectlFailed(f"pod {pod['metadata']['name']} is no supervisor: it has no --folder")
