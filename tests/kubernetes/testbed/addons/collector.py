"""OpenTelemetry's Collector beside a cluster, as a process that writes what it takes to files."""

from __future__ import annotations

import base64
import contextlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from google.protobuf.json_format import ParseDict
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from support.traces import Seen, seen_in
from testbed.cluster import Cluster
from testbed.given import GivenCluster
from testbed.nodes import GATEWAY
from testbed.processes import Processes
from testbed.programs import program

NAME = "otelcol"
ADDRESS = f"{GATEWAY}:4318"  # of the bridge, which exists in the cluster's namespace alone
SIGNALS = ("traces", "metrics")


@dataclass(frozen=True, slots=True)
class Collector:
    folder: Path
    url: str = f"http://{ADDRESS}"

    def spans(self) -> list[Seen]:
        *whole, _ = (self.folder / "traces.json").read_text().split("\n")
        pushes = (json.loads(line, object_hook=_as_protobuf_has_ids) for line in whole)
        return [
            span
            for push in pushes
            for span in seen_in(ParseDict(push, ExportTraceServiceRequest()))
        ]


@contextlib.contextmanager
def collector(cluster: Cluster | GivenCluster, folder: Path) -> Iterator[Collector | None]:
    """Runs while the block does. None: the pods of a given cluster cannot reach this machine."""
    if not isinstance(cluster, Cluster):
        yield None
        return
    processes, configuration = Processes(folder), folder / "collector.json"
    pipelines = {each: {"receivers": ["otlp"], "exporters": [f"file/{each}"]} for each in SIGNALS}
    settings = {
        "receivers": {"otlp": {"protocols": {"http": {"endpoint": ADDRESS}}}},
        "exporters": {f"file/{each}": {"path": str(folder / f"{each}.json")} for each in SIGNALS},
        "service": {"pipelines": pipelines},
    }
    configuration.write_text(json.dumps(settings))
    try:
        with cluster.entered():
            processes.start(NAME, [str(program(NAME)), f"--config={configuration}"])
        processes.wait_for(NAME, "its file", (folder / "traces.json").exists, 30)
        yield Collector(folder)
    finally:
        processes.kill_all()


def _as_protobuf_has_ids(members: dict[str, Any]) -> dict[str, Any]:
    """OTLP's JSON has them in hexadecimal."""
    for name in members.keys() & {"traceId", "spanId", "parentSpanId"}:
        members[name] = base64.b64encode(bytes.fromhex(members[name])).decode()
    return members
