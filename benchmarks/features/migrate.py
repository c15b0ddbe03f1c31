"""`make bench-migrate`: the copy of `stator migrate` beside BatchWriteItem alone, and its memory.

PYTHONPATH=benchmarks python -m features.migrate [--quick]
"""

from __future__ import annotations

import argparse
import contextlib
import os
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from features.triggers import with_stream
from harness.clusters import stator_single
from harness.load import Connections
from harness.servers import ACCESS_KEY, SECRET, SIGNER, STATOR, Server
from harness.workloads import batches, create_table, fill, item
from pages.performance_page import table

CASES = ((100, 30_000), (100, 300_000), (1000, 100_000))  # bytes of payload, items
CLIENTS = 8  # as the command's workers
ENVIRONMENT = {
    "AWS_ACCESS_KEY_ID": ACCESS_KEY,
    "AWS_SECRET_ACCESS_KEY": SECRET,
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_EC2_METADATA_DISABLED": "true",
}


class Migrated(NamedTuple):
    copy_seconds: float
    comparison_seconds: float
    peak_bytes: int


def main() -> None:
    parser = argparse.ArgumentParser(description="stator migrate")
    parser.add_argument("--quick", action="store_true", help="a fifth")
    share = 5 if parser.parse_args().quick else 1
    source, target = (
        stator_single(),
        stator_single(),
    )
    with contextlib.ExitStack() as stack:
        parent = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="stator-bench-")))
        for name, server in (("source", source), ("target", target)):
            stack.callback(server.stop)
            server.start(parent / name)
        rows = [measure(source, target, size, items // share) for size, items in CASES]
    columns = ("items", "payload", "BatchWriteItem", "copy", "ratio", "comparison", "peak memory")
    lines = [
        "Items a second from one process into another, which syncs every write. BatchWriteItem",
        f"is {CLIENTS} clients that send requests signed beforehand. The copy shares the cores",
        "with its source (aim: a ratio of 0.5, and memory that does not grow).",
        *table(columns, rows),
    ]
    print("\n".join(lines))


def measure(source: Server, target: Server, size: int, items: int) -> list[str]:
    name = f"items-{size}-{items}"
    create_table(source.port, SIGNER, name)
    fill(source.port, SIGNER, name, (item(n, payload_bytes=size) for n in range(items)))
    with_stream(source, name)
    create_table(target.port, SIGNER, f"{name}-alone")
    requests = batches(f"{name}-alone", (item(n, payload_bytes=size) for n in range(items)))
    signed = [SIGNER.request(*each) for each in requests]
    source.wait_until_at_rest()
    with contextlib.closing(Connections(target.port, CLIENTS)) as connections:
        began = time.perf_counter()
        outcome = connections.run(signed, seconds=600.0, limit=len(signed))
        alone = time.perf_counter() - began
    assert not outcome.errors, outcome.first_error
    target.wait_until_at_rest()
    done = migrate(source, target, name, items)
    return [
        f"{items:,}",
        f"{size:,} bytes",
        f"{items / alone:,.0f}",
        f"{items / done.copy_seconds:,.0f}",
        f"{alone / done.copy_seconds:.2f}",
        f"{items / done.comparison_seconds:,.0f}",
        f"{done.peak_bytes / 2**20:.0f} MB",
    ]


def migrate(source: Server, target: Server, name: str, items: int) -> Migrated:
    """The states are timed by when the command first prints them."""
    words = [str(STATOR), "migrate", "run", name, "--finish", "--read-units=1000000"]
    words += [f"--source-endpoint-url=http://127.0.0.1:{source.port}", "--quiet-seconds=0.1"]
    words += [f"--target-endpoint-url=http://127.0.0.1:{target.port}", "--report-seconds=0.1"]
    began: dict[str, float] = {}
    peak, said = 0, ""
    with subprocess.Popen(
        words, stdout=subprocess.PIPE, text=True, env=os.environ | ENVIRONMENT
    ) as process:
        assert process.stdout is not None
        for line in process.stdout:
            said += line
            state = line.removeprefix(f"{name}: ").split(":")[0].strip()
            began.setdefault(state, time.perf_counter())
            if state.endswith("compared"):
                status = Path(f"/proc/{process.pid}/status").read_text()
                peak = int(status.split("VmHWM:")[1].split()[0]) * 1024
    assert process.returncode == 0 and f"{items:,} items compared: equal" in said, said
    copied = began.get("catching up", began["comparing"])
    compared = began[f"{items:,} items compared"]
    return Migrated(copied - began["created at the target"], compared - copied, peak)


if __name__ == "__main__":
    main()
