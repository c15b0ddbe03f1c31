"""`make bench-overload`: what a server does when it is asked twice as much as it can serve.

Puts of 1 KB, with production's features. The greatest rate is that of many clients in a closed
loop, before and after the overload. In between, requests are due at twice the first of those rates
whatever the server does, over as many connections as it takes, up to nearly all that a gateway
allows. Meanwhile boto3 puts to the same table, with its usual retries. The figures are of the time
after the queue has filled.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import signal
import statistics
import sys
import time
from collections import deque
from collections.abc import Iterable, Sequence
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

import boto3
from botocore.exceptions import ClientError

import against
from cluster_events import TABLE, Zones
from harness.clusters import stator_single, stator_zones, storage_pid
from harness.commits import COMPILED
from harness.comparison import Run
from harness.load import NANOSECONDS, RECEIVE_BYTES, Connections, Outcome, is_complete
from harness.processor_time import children_of
from harness.servers import ACCESS_KEY, SECRET, SIGNER, Server
from harness.workloads import ITEMS, changing_puts, put_item
from pages.performance_page import overload_table
from stator_node import open_files

CLIENTS = 1_000  # as many as a gateway has under way; with fewer, groups of writes are smaller
CONNECTIONS = 9_900  # a gateway takes 10,000
FREEZE_SECONDS = 8.0
BOTO3_THREADS = 4
TURN_SECONDS = 0.002  # the generator sends and receives in turns: it shares the processors
MEGABYTE = 1_000_000
GREATEST_SECONDS = 0.8  # of the overload's period, before it and after it
CASES = {  # the server, and whether it loses a zone
    "one process": (stator_single, False),
    "three zones": (stator_zones, False),
    "with a zone lost": (stator_zones, True),
}


@dataclass
class Period:
    """What was sent and answered in some seconds. Latencies count from when a request was due."""

    sent: int = 0
    served: list[int] = field(default_factory=list)
    refused: list[int] = field(default_factory=list)
    errors: int = 0


class Overload(Connections):
    """An open loop that goes on from one period to the next, and tells refusals from answers."""

    def __init__(self, port: int) -> None:
        open_files.raise_limit()
        super().__init__(port, CONNECTIONS)
        self._free = deque(self.sockets)
        self._due_at: dict[int, int] = {}
        self._partial: dict[int, bytes] = {}

    def period(self, requests: Sequence[bytes], seconds: float, rate: float) -> Period:
        period, clock, free = Period(), time.perf_counter_ns, self._free
        started, interval = clock(), NANOSECONDS / rate
        while (now := clock()) < started + seconds * NANOSECONDS:
            while free and (due := started + int(period.sent * interval)) <= now:
                self._due_at[descriptor := free.pop()] = due
                self._send(descriptor, requests[period.sent % len(requests)])
                period.sent += 1
            self._receive(period)
            time.sleep(TURN_SECONDS)
        return period

    def finish(self) -> int:
        """Wait for all answers. Returns how many were errors."""
        period = Period()
        while len(self._free) < len(self.sockets):
            self._poll()
            self._receive(period)
        return period.errors

    def _receive(self, period: Period) -> None:
        for descriptor, _ in self.poller.poll(0):
            data = self.sockets[descriptor].recv(RECEIVE_BYTES)
            if not data:
                raise ConnectionError("the server closed a connection under load")
            data = self._partial.pop(descriptor, b"") + data
            if not is_complete(data, b"Content-Length: "):
                self._partial[descriptor] = data
                continue
            self._reconnect_if_last(descriptor, data)
            self._free.append(descriptor)
            latency = time.perf_counter_ns() - self._due_at[descriptor]
            if data[9:12] == b"200":
                period.served.append(latency)
            elif b"#ThrottlingException" in data:
                period.refused.append(latency)
            else:
                period.errors += 1


def figures(seconds: float = 10.0, cases: Iterable[str] = CASES) -> dict[str, dict[str, float]]:
    found = {}
    for shown in cases:
        kind, loses_zone = CASES[shown]
        run = Run(CLIENTS, 1, seconds, ITEMS, None, None)
        with run.stack:
            server, user = against.filled(run, COMPILED, sys.executable, kind, True, 1)
            if loses_zone:
                run.stack.callback(os.kill, freeze_a_follower(Zones(server)), signal.SIGCONT)
            found[shown] = measure(server, changing_puts(TABLE, user), seconds)
    return found


def freeze_a_follower(zones: Zones) -> int:
    """Returns its process. One that is killed would be started again."""
    zone = "zone-2" if zones.leader_zone() == "zone-1" else "zone-1"
    os.kill(pid := storage_pid(zones.data, zone), signal.SIGSTOP)
    time.sleep(FREEZE_SECONDS)
    return pid


def measure(server: Server, puts: Sequence[bytes], seconds: float) -> dict[str, float]:
    before = closed_loop_rate(server, puts, GREATEST_SECONDS * seconds)
    rate = 2 * before
    with ProcessPoolExecutor(1) as other:
        other.submit(boto3_puts, server.port, 0).result()  # before there are sockets to inherit
        with contextlib.closing(Overload(server.port)) as load:
            terms = terms_of(server)
            filling = load.period(puts, 0.8 * seconds, rate)
            early, retried = megabytes_of(server), other.submit(boto3_puts, server.port, seconds)
            full = load.period(puts, seconds, rate)
            late = megabytes_of(server)
            errors = filling.errors + full.errors + load.finish()
        calls, failed = retried.result()
    after = closed_loop_rate(server, puts, GREATEST_SECONDS * seconds)
    elections = sum(term - terms.get(it, term) for it, term in terms_of(server).items())
    if errors or elections:
        raise SystemExit(f"the overload caused {errors} errors and {elections} elections")
    served = Outcome(seconds, sorted(full.served), 0, None)
    return {
        "greatest_rate": (before + after) / 2,
        "sent": full.sent / seconds,
        "served": served.operations_per_second,
        **{f"answer_p{each}": served.percentile_ms(each) for each in (50, 99)},
        "refused": len(full.refused) / seconds,
        "early_megabytes": early,
        "late_megabytes": late,
        "boto3_calls": len(calls),
        "boto3_failed": failed,
        "boto3_p50": 1_000 * statistics.median(calls),
        "errors": errors,
        "elections": elections,
    }


def boto3_puts(port: int, seconds: float) -> tuple[list[float], int]:
    """The seconds of each call, and how many failed after all their retries."""
    keys = {"aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET}
    client = boto3.client(
        "dynamodb", SIGNER.region, endpoint_url=f"http://127.0.0.1:{port}", **keys
    )
    until, calls, failures = time.monotonic() + seconds, [], []

    def put(number: int) -> None:
        while (began := time.monotonic()) < until:
            try:
                client.put_item(**put_item(number)[1])
            except ClientError as error:
                failures.append(error)
            calls.append(time.monotonic() - began)

    with ThreadPoolExecutor(BOTO3_THREADS) as threads:
        list(threads.map(put, range(BOTO3_THREADS)))
    return calls, len(failures)


def closed_loop_rate(server: Server, requests: Sequence[bytes], seconds: float) -> float:
    with contextlib.closing(Connections(server.port, CLIENTS)) as opened:
        opened.run(requests, seconds / 4)
        return opened.run(requests, seconds).operations_per_second


def terms_of(server: Server) -> dict[int, int]:
    """Raft's term by partition; none in one process."""
    if "--zones" not in server.words:
        return {}
    return {
        each["partition_id"]: each["term"] for each in Zones(server).ask("status")["partitions"]
    }


def megabytes_of(server: Server) -> float:
    """Resident in all its processes, RocksDB's write buffers too."""
    assert server.process is not None
    pids = server.process.pid, *children_of(server.process.pid)
    pages = sum(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in pids)
    return pages * 4_096 / MEGABYTE


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=CASES, help="measure only this case")
    print(overload_table(figures(cases=parser.parse_args().only or CASES)))
