"""The program of the worker process, which does bulk work for its node on a view of its own.

Its standard input is a socket to `worker_walks.py` in its node. Each message is a pickle, since
both ends are one program and nobody else has the socket.

    node: Order     worker: Opened     node: Keys      (only if the order names a database)
    node: Call      worker: Working, ..., Done         (any number of times)

The worker may send Failed in place of any answer. It changes no entry or log, so it may be killed
at any time. Invariant: it ends with its node, at once on Linux, and elsewhere at its next message.
"""

from __future__ import annotations

import contextlib
import gc
import os
import pickle
import signal
import socket
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import IO, Final, NoReturn

from stator_core.engine.scheduling import WORKER_SHARE
from stator_node import freed_memory
from stator_node.engine.storage.worker.overwritten import OldValues, as_it_was
from stator_node.engine.storage.worker.range_walks import (
    RangeJob,
    Step,
    Steps,
    applied_index,
    begin_range,
)
from stator_node.engine.storage.worker.still_view import StillView
from stator_node.interfaces import ItemStore, SeekingStore, StorageFailed

NICENESS: Final = 10
REST_SECONDS_MIN: Final = 0.005
SAVED_SECONDS_MAX: Final = 0.1  # Its share of so much waiting may be used later, for one portion.
WORKING_SECONDS: Final = 1.0
OBJECTS_BETWEEN_COLLECTIONS: Final = 50_000
_PR_SET_PDEATHSIG: Final = 1

COMMAND: Final = (
    sys.executable,
    "-Pc",
    f"import os; os.nice({NICENESS}); from {__name__} import main; main()",
)

# Wraps a view in the same decryption as the node's store. It is pickled with its keys.
Decrypting = Callable[[SeekingStore], ItemStore]


@dataclass(frozen=True)
class Order:
    node_pid: int
    database: Path | None  # None: no view is needed
    scratch: Path
    read_ahead_bytes: int = 0


@dataclass(frozen=True)
class Opened:
    """The view stands still from here on."""

    table_files: frozenset[str]


@dataclass(frozen=True)
class Keys:
    decrypting: Decrypting | None = field(repr=False)


@dataclass(frozen=True)
class Call[T]:
    work: Callable[..., Steps[T]] = field(repr=False)
    takes_store: bool = True
    core_share: float | None = WORKER_SHARE  # None: no limit


class Working:
    """The worker is neither stuck nor starved."""


@dataclass(frozen=True)
class Done[T]:
    value: T


@dataclass(frozen=True)
class Failed:
    text: str


def send(file: IO[bytes], message: object) -> None:
    pickle.dump(message, file, pickle.HIGHEST_PROTOCOL)
    file.flush()


def folded[T](
    job: RangeJob[T], old_values: OldValues, applied: tuple[int, int] | None, view: ItemStore
) -> Steps[T]:
    """Run a job on a view. `applied` is a partition, and an index that it must have applied."""
    if applied is not None and applied_index(view, applied[0]) < applied[1]:
        raise StorageFailed(f"the view lacks entry {applied[1]} of the log")
    if job.on_view is not None:
        return (yield from job.on_view(old_values, view))
    fold = job.begin()
    for walked in job.ranges:
        begin_range(fold, walked)
        for entries in as_it_was(view, walked, old_values):
            fold.add(entries)
            yield Step(len(entries))
    return fold.result()


def main() -> NoReturn:
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    freed_memory.keep(freed_memory.OF_A_WORKER)
    node = socket.socket(fileno=0)
    incoming, outgoing = node.makefile("rb"), node.makefile("wb")
    with contextlib.suppress(OSError):  # The node is gone.
        try:
            _work(incoming, outgoing)
        except Exception as error:  # noqa: BLE001  # The node does the job then, and meets it too.
            send(outgoing, Failed(f"{type(error).__name__}: {error}"))
    os._exit(0)  # Closing the view would only take time.


def _work(incoming: IO[bytes], outgoing: IO[bytes]) -> NoReturn:
    """Serve the node's calls. Raises EOFError when the node has closed the socket."""
    share, store = _CoreShare(WORKER_SHARE), None
    order: Order = pickle.load(incoming)
    _end_before(order.node_pid)
    if order.database is not None:
        view = StillView(order.database, order.scratch)
        view.read_ahead_bytes = order.read_ahead_bytes
        send(outgoing, Opened(frozenset(view.table_files())))
        keys: Keys = pickle.load(incoming)
        store = view if keys.decrypting is None else keys.decrypting(view)
    while True:
        call: Call[object] = pickle.load(incoming)
        steps = call.work(store) if call.takes_store else call.work()
        if call.core_share != share.share:
            share = _CoreShare(call.core_share)  # It owes nothing for the calls before.
        send(outgoing, Done(_result_of(steps, share, outgoing)))
        del call, steps  # The next call's megabytes replace them.


def _result_of(steps: Steps[object], share: _CoreShare, outgoing: IO[bytes]) -> object:
    said_at = time.monotonic()
    while True:
        try:
            next(steps)
        except StopIteration as end:
            return end.value
        if (now := time.monotonic()) - said_at >= WORKING_SECONDS:
            send(outgoing, Working())
            said_at = now
        share.keep_to(now)


class _CoreShare:
    """Sleeps so much that the process takes `share` of a core. With None it never sleeps."""

    def __init__(self, share: float | None) -> None:
        self.share = share
        self._began = time.monotonic() - time.process_time() / (share or 1)

    def keep_to(self, now: float) -> None:
        if self.share is None:
            return
        earned_in = time.process_time() / self.share
        # Limit the credit from idle time, or a long wait would earn a long run at full speed.
        self._began = max(self._began, now - earned_in - SAVED_SECONDS_MAX)
        if (rest := self._began + earned_in - now) >= REST_SECONDS_MIN:
            time.sleep(min(rest, WORKING_SECONDS))


def _end_before(node_pid: int) -> None:
    """Have the kernel kill this process when the node ends.

    The worker keeps its node's `oom_score_adj`. Under cgroup v2, Kubernetes has the OOM killer end
    all processes of a container together, so a higher score would make the node the first victim.
    """
    if sys.platform == "linux":
        import ctypes  # A Python that lacks it must still run the node.

        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != node_pid:
        os._exit(0)
