"""Single calls and runs of writes to a server, and the head of a table of their figures."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from typing import Any

from harness.load import Connections, Outcome, ask
from harness.servers import SIGNER, Server
from harness.workloads import ITEMS, changing_puts, create_table

CLIENTS = 64
LOOK_SECONDS = 0.1
BESIDE_RATE = 100  # On three zones, 300 take two slow cores.
WAIT_SECONDS_MAX = 900.0
Json = dict[str, Any]


class Rewriting:
    """A table whose items take two values in turn: a put that changes nothing is not archived."""

    def __init__(self, server: Server, table: str) -> None:
        create_table(server.port, SIGNER, table)
        self._server = server
        self._requests = changing_puts(table, SIGNER)
        self.written = 0
        send(server, self._requests[ITEMS:])

    def turn(self, seconds: float, clients: int = CLIENTS) -> Outcome:
        first = self.written % len(self._requests)
        requests = self._requests[first:] + self._requests[:first]
        outcome = send(self._server, requests, seconds, clients)
        self.written += len(outcome.latencies)
        return outcome

    def at_rate(self, seconds: float) -> list[int]:
        """The latencies in nanoseconds."""
        with contextlib.closing(Connections(self._server.port, CLIENTS)) as opened:
            outcome = opened.run_at(self._requests, seconds, BESIDE_RATE)
        assert not outcome.errors, outcome.first_error
        return [*outcome.latencies]


def call(server: Server, operation: str, **members: Any) -> Json:
    return ask(server.port, SIGNER, operation, members)


def until(look: Callable[[], Any], member: str, wanted: object) -> Any:
    """Ends the run at a failure."""
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while (found := look())[member] != wanted:
        if found[member] == "FAILED" or time.monotonic() > deadline:
            raise SystemExit(f"{member} did not become {wanted}: {found}")
        time.sleep(LOOK_SECONDS)
    return found


def send(
    server: Server, requests: list[bytes], seconds: float = 0.0, clients: int = CLIENTS
) -> Outcome:
    """Each request once, or round and round for so many seconds. Ends the run at an error."""
    with contextlib.closing(Connections(server.port, clients)) as opened:
        limit = None if seconds else len(requests)
        outcome = opened.run(requests, seconds or WAIT_SECONDS_MAX, limit)
    if outcome.errors:
        raise SystemExit(f"a write failed: {outcome.first_error!r}")
    return outcome


def head(title: str, *columns: str) -> list[str]:
    return ["", f"### {title}", "", f"| {' | '.join(columns)} |", "| --- " * len(columns) + "|"]
