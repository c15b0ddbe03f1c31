"""Writes a support bundle: one file with what helps to diagnose a fault.

It is a .tar.gz of objects, events, logs and the supervisors' answers. They are fetched side by
side, each within a time limit, because a report is wanted most when something hangs. The file
`missing.txt` says what could not be had. Invariant: no Secret is asked for, and objects and logs
pass through `redaction.py`.
"""

from __future__ import annotations

import io
import json
import tarfile
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from stator_node.cli.kubectl.kubectl import Kubectl, KubectlFailed, KubectlLate
from stator_node.cli.kubectl.pool_view import Object, PoolView, describe
from stator_node.cli.kubectl.pools import find_pools, with_cluster
from stator_node.cli.kubectl.redaction import redacted_log, without_secrets

# Of the whole namespace: a pool's own, and what may stand in its way.
KINDS = {
    "storagepools": "storagepools.stator.dev",
    "tables": "tables.stator.dev",
    "partitions": "partitions.stator.dev",
    "backups": "backups.stator.dev,scheduledbackups.stator.dev",
    "exports": "scheduledexports.stator.dev",
    "restores": "restores.stator.dev,rehearsals.stator.dev",
    "global-tables": "globaltables.stator.dev",
    "triggers": "triggers.stator.dev",
    "caches": "caches.stator.dev",
    "workloads": "statefulsets,deployments",
    "pods": "pods",
    "volume-claims": "persistentvolumeclaims",
    "services": "services,endpointslices",
    "budgets": "poddisruptionbudgets",
    "policies": "networkpolicies",
    "events": "events",
}
ANSWER_SECONDS = 8.0  # for each call of kubectl
CALLS_AT_ONCE = len(KINDS) + 1
POOLS = "the pools' status and their pods' logs"


class Bundle:
    """The files by name, and a line for each that is missing."""

    def __init__(self, seconds: float) -> None:
        self.files: dict[str, str] = {}
        self.missing: list[str] = []
        self._seconds = seconds

    def gather(self, tasks: Mapping[str, Callable[[], object]]) -> None:
        """Run tasks that add files. Those that cannot begin in time are given up."""
        until = time.monotonic() + 2 * self._seconds

        def run(name: str) -> None:
            try:
                if time.monotonic() > until:
                    raise KubectlFailed("it was not asked for, because other calls took too long")
                tasks[name]()
            except KubectlFailed as error:
                self.missing.append(f"{name}: {error}")
            except (ValueError, LookupError, TypeError, AttributeError) as error:
                kind = type(error).__name__
                self.missing.append(f"{name}: the answer is incomplete or unreadable ({kind})")

        with ThreadPoolExecutor(CALLS_AT_ONCE) as threads:
            list(threads.map(run, tasks))


def write_report(
    kubectl: Kubectl, file: Path, log_lines: int, version: str, seconds: float = ANSWER_SECONDS
) -> list[str]:
    """Write the bundle, and return what could not be had. Raises OSError."""
    kubectl, bundle, views = kubectl.within(seconds), Bundle(seconds), list[PoolView]()
    tasks: dict[str, Callable[[], object]] = {
        POOLS: lambda: views.extend(find_pools(kubectl, None))
    }
    for name, kinds in KINDS.items():
        path = f"objects/{name}.json"
        tasks[path] = partial(_add_objects, kubectl, bundle, path, kinds)
    bundle.gather(tasks)

    tasks = {f"pools/{it.name}.txt": partial(_add_pool, kubectl, bundle, it) for it in views}
    # The pods of a lost machine hang, so the ready ones go first.
    for pod in sorted((pod for view in views for pod in view.pods), key=_is_ready, reverse=True):
        for container in pod["spec"]["containers"]:
            names = pod["metadata"]["name"], container["name"]
            add = partial(_add_logs, kubectl, bundle, *names, log_lines)
            tasks["logs/{}/{}.log".format(*names)] = add
    bundle.gather(tasks)

    missing = sorted(bundle.missing)
    files = {"version.txt": f"{version}\n", **dict(sorted(bundle.files.items()))}
    if missing:
        files["missing.txt"] = "".join(f"{each}\n" for each in missing)
    _write(file, files)
    return missing


def _add_objects(kubectl: Kubectl, bundle: Bundle, path: str, kinds: str) -> None:
    items = kubectl.items(kinds)
    assert all(each["kind"] != "Secret" for each in items)
    bundle.files[path] = _text(without_secrets(items))


def _add_pool(kubectl: Kubectl, bundle: Bundle, view: PoolView) -> None:
    view = with_cluster(kubectl, view)
    if view.cluster is None:
        bundle.missing.append(f"the nodes and partitions of pool {view.name}: {view.reason}")
    bundle.files[f"pools/{view.name}.json"] = _text(without_secrets(view.to_json()))
    bundle.files[f"pools/{view.name}.txt"] = describe(view)


def _add_logs(kubectl: Kubectl, bundle: Bundle, pod: str, container: str, lines: int) -> None:
    words = "logs", pod, f"--container={container}", f"--tail={lines}"
    path = f"logs/{pod}/{container}"
    try:
        bundle.files[f"{path}.log"] = redacted_log(kubectl(*words))
    except KubectlLate:
        raise
    except KubectlFailed as error:  # A container that waits to start may still have an old log.
        bundle.missing.append(f"{path}.log: {error}")
    with suppress(KubectlFailed):  # A container that has never restarted has none.
        bundle.files[f"{path}.previous.log"] = redacted_log(kubectl(*words, "--previous"))


def _is_ready(pod: Object) -> bool:
    conditions = pod.get("status", {}).get("conditions", ())
    return any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)


def _text(made: Any) -> str:
    return json.dumps(made, indent=1) + "\n"


def _write(file: Path, contents: dict[str, str]) -> None:
    folder = file.name.removesuffix(".tar.gz")
    with tarfile.open(file, "w:gz") as bundle:
        for name, text in contents.items():
            content = text.encode()
            entry = tarfile.TarInfo(f"{folder}/{name}")
            entry.size = len(content)
            bundle.addfile(entry, io.BytesIO(content))
