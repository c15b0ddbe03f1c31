"""What a server does when it is asked twice as much as it can serve. A case of `headline.py`.

Puts of 1 KB. The greatest rate is that of many clients in a closed loop, before and after. Between,
requests are due at twice that rate whatever the server does, over as many connections as it takes,
up to nearly all that a gateway allows.
The figures are of the time after the queue has filled.
"""

from __future__ import annotations

import contextlib
import statistics
import time
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from cluster_events import TABLE, Zones
from load import NANOSECONDS, RECEIVE_BYTES, Connections, Outcome, is_complete
from processor_time import children_of
from servers import SIGNER, Server
from stator_node import open_files
from workloads import create_table, put_item, requests_of

CLIENTS = 512  # with 64 the groups of writes are small, and the rate a third lower
CONNECTIONS = 9_900  # a gateway takes 10,000
FILL_SECONDS = 5.0
TURN_SECONDS = 0.002  # the generator sends and receives in turns: it shares the processors
MEGABYTE = 1_000_000
# Write buffers so small that they are full before memory is measured.
MEMORY_OF_ONE, MEMORY_OF_ZONES = "256Mi", "768Mi"


@dataclass(frozen=True, slots=True)
class Figures:
    """Rates are a second."""

    greatest: float
    due: float
    offered: float  # what was sent: less than was due, if no connection was free
    served: Outcome
    refused: Outcome
    errors: int  # any other answer
    elections: int
    megabytes: tuple[float, float, float]  # before, with the queue full, and at the end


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
            self._free.append(descriptor)
            latency = time.perf_counter_ns() - self._due_at[descriptor]
            if data[9:12] == b"200":
                period.served.append(latency)
            elif b"#ThrottlingException" in data:
                period.refused.append(latency)
            else:
                period.errors += 1


def measure(server: Server, seconds: float) -> Figures:
    """Of a server without tables."""
    create_table(server.port, SIGNER, TABLE)
    puts = requests_of(put_item, SIGNER)
    rates = closed_loop_rates(server, puts)
    rate = 2 * statistics.median(rates)
    with contextlib.closing(Overload(server.port)) as load:
        terms, before = terms_of(server), megabytes_of(server)
        filling = load.period(puts, FILL_SECONDS, rate)
        filled = megabytes_of(server)
        full = load.period(puts, seconds, rate)
        after = megabytes_of(server)
        errors = filling.errors + full.errors + load.finish()
    elections = sum(term - terms.get(each, term) for each, term in terms_of(server).items())
    served = Outcome(seconds, sorted(full.served), 0, None)
    return Figures(
        statistics.median(rates + closed_loop_rates(server, puts)),
        rate,
        full.sent / seconds,
        served,
        replace(served, latencies=sorted(full.refused)),
        errors,
        elections,
        (before, filled, after),
    )


def closed_loop_rates(server: Server, requests: Sequence[bytes]) -> list[float]:
    with contextlib.closing(Connections(server.port, CLIENTS)) as opened:
        opened.run(requests, 0.3)
        return [opened.run(requests, 0.7).operations_per_second for _ in range(3)]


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
