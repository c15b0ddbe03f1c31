"""The program of the worker process, which does one `RangeJob` on a view of its own and ends.

Its standard input is a socket to `worker_walks.py` in its node. Each message is a length and a
pickle, since both ends are one program and nobody else has the socket.

    node: Order     worker: Opened     node: Reading     worker: Working, ..., Done

The worker may say Failed instead of any. It changes no entry and no log, so it may be killed at
any time. Invariant: it ends with its node, at once on Linux, and elsewhere at its next message.
"""

from __future__ import annotations

import contextlib
import os
import pickle
import signal
import socket
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from struct import Struct
from typing import Any, Final, NoReturn

from stator_node.engine.storage.overwritten import OldValues, as_it_was
from stator_node.engine.storage.range_walks import RangeJob, applied_index, slices_of
from stator_node.engine.storage.still_view import StillView
from stator_node.interfaces import ItemStore, SeekingStore, StorageFailed

LENGTH: Final = Struct(">Q")
NICENESS: Final = 10
# Priority does not help under a limit on the pod's processor time, which both processes use up.
CORE_SHARE: Final = 0.5
REST_SECONDS_MIN: Final = 0.005
WORKING_SECONDS: Final = 1.0
_PR_SET_PDEATHSIG: Final = 1

COMMAND: Final = (
    sys.executable,
    "-Pc",
    f"import os; os.nice({NICENESS}); from {__name__} import main; main()",
)

# Makes of a view the store that the node has over its database. It is pickled with its keys.
Decrypting = Callable[[SeekingStore], ItemStore]


@dataclass(frozen=True)
class Order:
    node_pid: int
    database: Path
    scratch: Path
    job: RangeJob[Any]


@dataclass(frozen=True)
class Opened:
    """The view stands still from here on."""

    table_files: frozenset[str]


@dataclass(frozen=True)
class Reading:
    """How to read the view, which must have the partition's log applied up to `applied`."""

    decrypting: Decrypting | None = field(repr=False)
    old_values: OldValues = field(repr=False)
    partition_id: int = 0
    applied: int = 0


class Working:
    """The worker is neither stuck nor starved."""


@dataclass(frozen=True)
class Done:
    value: Any


@dataclass(frozen=True)
class Failed:
    text: str


def framed(message: object) -> bytes:
    pickled = pickle.dumps(message)
    return LENGTH.pack(len(pickled)) + pickled


def main() -> NoReturn:
    node = socket.socket(fileno=0)
    with contextlib.suppress(OSError):  # The node is gone.
        try:
            _work(node)
        except Exception as error:  # noqa: BLE001  # The node does the job then, and meets it too.
            node.sendall(framed(Failed(f"{type(error).__name__}: {error}")))
    os._exit(0)  # Closing the view would only take time.


def _work(node: socket.socket) -> None:
    incoming = node.makefile("rb")
    began = time.monotonic() - time.process_time() / CORE_SHARE

    def receive() -> Any:
        (length,) = LENGTH.unpack(incoming.read(LENGTH.size))
        return pickle.loads(incoming.read(length))

    order: Order = receive()
    _end_before(order.node_pid)
    view = StillView(order.database, order.scratch)
    node.sendall(framed(Opened(frozenset(view.table_files()))))
    reading: Reading = receive()
    store = view if reading.decrypting is None else reading.decrypting(view)
    if reading.applied and applied_index(store, reading.partition_id) < reading.applied:
        raise StorageFailed(f"the view lacks entry {reading.applied} of the log")
    fold, said_at = order.job.begin(), time.monotonic()
    cursors = (as_it_was(store, each, reading.old_values) for each in order.job.ranges)
    for entries in slices_of(cursors):
        fold.add(entries)
        now = time.monotonic()
        if now - said_at >= WORKING_SECONDS:
            node.sendall(framed(Working()))
            said_at = now
        # Time in which it has waited gives no right to a whole core later.
        began = max(began, now - time.process_time() / CORE_SHARE - REST_SECONDS_MIN)
        if (rest := began + time.process_time() / CORE_SHARE - now) >= REST_SECONDS_MIN:
            time.sleep(min(rest, WORKING_SECONDS))
    node.sendall(framed(Done(fold.result())))


def _end_before(node_pid: int) -> None:
    """Have the kernel kill this process when the node ends, and first when memory runs out."""
    if sys.platform == "linux":
        import ctypes  # A Python that lacks it must still run the node.

        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
        with contextlib.suppress(OSError):
            Path("/proc/self/oom_score_adj").write_text("1000")
    if os.getppid() != node_pid:
        os._exit(0)
