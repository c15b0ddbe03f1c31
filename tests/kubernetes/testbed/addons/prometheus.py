"""A real Prometheus beside a cluster, which scrapes what the chart's PodMonitors select.

There is no operator of Prometheus here, so `job_of` makes of a PodMonitor what it would: a job
with the selected pods, the same labels, and `honor_labels` only if the PodMonitor asks for it.
"""

from __future__ import annotations

import contextlib
import json
import re
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from support.blackbox import free_port
from testbed.kubectl import Kubectl
from testbed.processes import Processes
from testbed.programs import program

NAME = "prometheus"
Object = dict[str, Any]
Ask = Callable[[str], list[tuple[dict[str, str], float]]]  # PromQL to labels and values


def pods_of(monitor: Object, kubectl: Kubectl, namespace: str) -> list[Object]:
    selector = monitor["spec"]["selector"]
    terms = [f"{name}={value}" for name, value in selector["matchLabels"].items()]
    terms += [
        f"{each['key']} {each['operator'].lower()} ({','.join(each['values'])})"
        for each in selector.get("matchExpressions", ())
    ]
    return kubectl.items("pods", f"--selector={','.join(terms)}", "-n", namespace)


def job_of(monitor: Object, pods: list[Object]) -> Object:
    (endpoint,) = monitor["spec"]["podMetricsEndpoints"]
    assert set(endpoint) <= {"port", "path", "interval", "honorLabels"}, "it would be ignored"
    return {
        "job_name": "{namespace}/{name}".format(**monitor["metadata"]),
        "honor_labels": endpoint.get("honorLabels", False),
        "metrics_path": endpoint["path"],
        "scrape_interval": "2s",
        "static_configs": [
            {
                "targets": [f"{pod['status']['podIP']}:{port['containerPort']}"],
                "labels": _labels(monitor, pod["metadata"])
                | {"container": container["name"], "endpoint": port["name"]},
            }
            for pod in pods
            for container in pod["spec"]["containers"]
            for port in container["ports"]
            if port["name"] == endpoint["port"]
        ],
    }


def _labels(monitor: Object, pod: Object) -> dict[str, str]:
    copied = {
        re.sub(r"\W", "_", name): pod["labels"][name]
        for name in monitor["spec"].get("podTargetLabels", ())
        if name in pod["labels"]
    }
    return {"namespace": pod["namespace"], "pod": pod["name"], **copied}


@contextlib.contextmanager
def prometheus(jobs: list[Object], folder: Path) -> Iterator[Ask]:
    """Runs while the block does, in the network that the caller has entered."""
    processes, address = Processes(folder), f"127.0.0.1:{free_port()}"
    (folder / "prometheus.json").write_text(json.dumps({"scrape_configs": jobs}))

    def ask(query: str) -> list[tuple[dict[str, str], float]]:
        url = f"http://{address}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
        with urllib.request.urlopen(url, timeout=10) as answer:
            found = json.load(answer)["data"]["result"]
        return [(each["metric"], float(each["value"][1])) for each in found]

    def answers() -> bool:
        with contextlib.suppress(OSError):
            try:
                return bool(ask("vector(1)"))
            except urllib.error.HTTPError as not_ready:
                not_ready.close()
        return False

    words = [f"--config.file={folder}/prometheus.json", f"--storage.tsdb.path={folder}/data"]
    try:
        processes.start(NAME, [str(program(NAME)), *words, f"--web.listen-address={address}"])
        processes.wait_for(NAME, "its first answer", answers, 30)
        yield ask
    finally:
        processes.kill_all()
