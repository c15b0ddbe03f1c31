"""A real Prometheus beside a cluster, which scrapes what the chart's PodMonitors select.

There is no operator of Prometheus here, so their selectors and ports are resolved to addresses.
"""

from __future__ import annotations

import contextlib
import json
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


def targets_of(monitor: Object, kubectl: Kubectl, namespace: str) -> list[Object]:
    selector = monitor["spec"]["selector"]
    terms = [f"{name}={value}" for name, value in selector["matchLabels"].items()]
    terms += [
        f"{each['key']} {each['operator'].lower()} ({','.join(each['values'])})"
        for each in selector.get("matchExpressions", ())
    ]
    (endpoint,) = monitor["spec"]["podMetricsEndpoints"]
    return [
        {
            "targets": [f"{pod['status']['podIP']}:{port['containerPort']}"],
            "labels": {"pod": pod["metadata"]["name"], "__metrics_path__": endpoint["path"]},
        }
        for pod in kubectl.items("pods", f"--selector={','.join(terms)}", "-n", namespace)
        for container in pod["spec"]["containers"]
        for port in container["ports"]
        if port["name"] == endpoint["port"]
    ]


@contextlib.contextmanager
def prometheus(targets: list[Object], folder: Path) -> Iterator[Ask]:
    """Runs while the block does, in the network that the caller has entered."""
    processes, address = Processes(folder), f"127.0.0.1:{free_port()}"
    job = {"job_name": "stator", "scrape_interval": "2s", "static_configs": targets}
    (folder / "prometheus.json").write_text(json.dumps({"scrape_configs": [job]}))

    def ask(query: str) -> list[tuple[dict[str, str], float]]:
        url = f"http://{address}/api/v1/query?{urllib.parse.urlencode({'query': query})}"
        with urllib.request.urlopen(url, timeout=10) as answer:
            found = json.load(answer)["data"]["result"]
        return [(each["metric"], float(each["value"][1])) for each in found]

    def answers() -> bool:
        with contextlib.suppress(OSError):
            return bool(ask("vector(1)"))
        return False

    words = [f"--config.file={folder}/prometheus.json", f"--storage.tsdb.path={folder}/data"]
    try:
        processes.start(NAME, [str(program(NAME)), *words, f"--web.listen-address={address}"])
        processes.wait_for(NAME, "its first answer", answers, 30)
        yield ask
    finally:
        processes.kill_all()
