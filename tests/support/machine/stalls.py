"""When the machine stood still for a pool, as Linux's scheduler has measured it.

A leader that hears no quorum for a second steps down, and rightly answers its writes in flight
with 500. A test that demands "no failed request" excuses those, and no others.
"""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Iterator
from pathlib import Path

LOOK_SECONDS = 0.1
ELECTION_SECONDS = 1.0
# A heartbeat and its answer need a processor about four times.
STALL_SECONDS = ELECTION_SECONDS / 4


class Stalls:
    """Times in which a process, or the watching thread itself, could run and got no processor."""

    def __init__(self) -> None:
        self.found: list[tuple[float, float]] = []  # from, until; monotonic
        self._waited: dict[int, float] = {}
        self._looked = time.monotonic()

    def note(self, now: float, waited: dict[int, float]) -> None:
        """`waited`: how long each process has waited in its life. A wait counts when it ends."""
        waits = [waited[pid] - self._waited[pid] for pid in waited.keys() & self._waited.keys()]
        longest = max([now - self._looked - LOOK_SECONDS, *waits])
        if longest >= STALL_SECONDS:
            self.found.append((now - LOOK_SECONDS - longest, now))
        self._looked, self._waited = now, waited

    def explain(self, began: float, ended: float) -> bool:
        """Whether a request was under way in a stall, or within an election timeout after one."""
        return any(
            began <= until + ELECTION_SECONDS and since <= ended for since, until in self.found
        )


@contextlib.contextmanager
def stalls_of(word: str) -> Iterator[Stalls]:
    """Watch the storage processes that have this in their command line, also those of pods."""
    stalls, ending = Stalls(), threading.Event()

    def watch() -> None:
        while True:
            pids = storage_processes(word)
            for _ in range(10):
                if ending.wait(LOOK_SECONDS):
                    return
                stalls.note(time.monotonic(), seconds_waited(pids))

    thread = threading.Thread(target=watch, name="stalls", daemon=True)
    thread.start()
    try:
        yield stalls
    finally:
        ending.set()
        thread.join()
        print("stalls, in seconds:", [round(until - since, 1) for since, until in stalls.found])


def storage_processes(word: str) -> list[int]:
    found = []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # It has ended.
            line = file.read_bytes()
            if b"\0node\0" in line and word.encode() in line:
                found.append(int(file.parent.name))
    return found


def seconds_waited(pids: list[int]) -> dict[int, float]:
    """For a processor, by the main thread of each, which runs the event loop."""
    found = {}
    for pid in pids:
        with contextlib.suppress(OSError):
            found[pid] = int(Path(f"/proc/{pid}/schedstat").read_text().split()[1]) / 1e9
    return found
