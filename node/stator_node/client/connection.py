"""Carries out what `streams.py` decides, with threads on gRPC's blocking interface.

It serves the asynchronous client too. grpc.aio is no faster here, ties a channel to one event loop,
and logs errors when a process has several.

Each stream has a thread that reads, and gRPC runs one that writes. Another counts the ticks. All
are daemons, and end when the client is idle or dropped. One lock guards `Streams`.
"""

from __future__ import annotations

import os
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from typing import Any, Final

import grpc

from stator_node.client import messages
from stator_node.client.calls import Call, Failure
from stator_node.client.channel import Target
from stator_node.client.credentials import CredentialSource, Identity
from stator_node.client.streams import TICK_SECONDS, Stream, Streams

FORK_DRAIN_SECONDS: Final = 3.0


class _Exchange:
    """The shell's part of a stream."""

    def __init__(self, reader: threading.Thread) -> None:
        self.reader = reader
        self.rpc: Any = None
        self.bell = threading.Lock()  # Released, it wakes the writer: an Event is much slower.


class Connection:
    """One client's way to its gateway. `deliver` wakes the callers whose calls have an outcome."""

    def __init__(
        self,
        client: object,
        target: Target,
        source: CredentialSource,
        deliver: Callable[[list[Call]], None],
    ) -> None:
        self._client = weakref.ref(client)  # Each call under way holds it.
        self._target = target
        self._source = source
        self.deliver = deliver
        self._is_closed = False
        self._channels: dict[int, grpc.Channel] = {}
        self._reset()
        # gRPC does not close a channel that the application has merely dropped.
        weakref.finalize(self, _close_all, self._channels).atexit = False
        with _fork_lock:
            _connections.add(self)

    def _reset(self) -> None:
        self._lock = threading.RLock()
        self._streams = Streams(self, self._target.address)
        self._exchanges: dict[Stream, _Exchange] = {}
        self._is_ticking = False

    # -------------------------------------------------------------------------------- for callers

    def submit(self, call: Call) -> None:
        with self._lock:
            if self._is_closed:
                call.outcome = Failure(_closed())
                self.deliver([call])
                return
            self._streams.submit(call)
            if not self._is_ticking:
                threading.Thread(target=self._tick, name="stator-ticks", daemon=True).start()
                self._is_ticking = True

    def collect(self, call: Call) -> bytes | Failure:
        """Return the attempt's outcome, which is a timeout if it had none yet."""
        if call.outcome is None:
            with self._lock:
                self._streams.withdraw(call)
        assert call.outcome is not None
        return call.outcome

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            self._streams.close(_closed)
            self._close_unused_channels()

    # -------------------------------------------------------------- for `Streams`, under the lock

    def open(self, stream: Stream) -> None:
        reader = threading.Thread(target=self._run, args=[stream], name="stator-read", daemon=True)
        self._exchanges[stream] = _Exchange(reader)
        reader.start()

    def wake(self, stream: Stream) -> None:
        bell = self._exchanges[stream].bell
        if bell.locked():
            bell.release()

    def cancel(self, stream: Stream) -> None:
        if (rpc := self._exchanges[stream].rpc) is not None:
            rpc.cancel()

    # ------------------------------------------------------------------------------------ threads

    def _run(self, stream: Stream) -> None:
        try:
            reason = self._read(stream, self._source.current())
            with self._lock:
                self._streams.end(stream, reason)
        except Exception as error:  # noqa: BLE001  # The calls raise it.
            with self._lock:
                self._streams.abort(stream, error)
        finally:
            with self._lock:
                del self._exchanges[stream]
                self._close_unused_channels()

    def _read(self, stream: Stream, identity: Identity) -> str:
        """Report the stream's messages, and return why there are no more."""
        with self._lock:
            if stream.has_ended:
                return ""
            if stream.connection not in self._channels:
                self._channels[stream.connection] = self._target.open_channel()
            exchange = self._exchanges[stream]
            exchange.rpc = self._channels[stream.connection].stream_stream(messages.METHOD)(
                self._write(stream, exchange, identity), metadata=identity.metadata
            )
        try:
            for message in exchange.rpc:
                outcomes, is_ending = messages.read_answers(
                    message, identity, is_renewable=self._source.is_renewable
                )
                if any(type(outcome) is Failure and outcome.may_renew for _, outcome in outcomes):
                    self._source.forget(identity)
                    is_ending = True
                with self._lock:
                    self._streams.receive(stream, outcomes, is_ending=is_ending)
        except grpc.RpcError as error:
            return self._target.explain(error.details() or error.code().name)
        return f"The gateway at {self._target.address} has ended the stream."

    def _write(self, stream: Stream, exchange: _Exchange, identity: Identity) -> Iterator[bytes]:
        """Yield a message whenever gRPC has sent the last, so that it has all that came since."""
        while exchange.bell.acquire():
            with self._lock:
                now, wall_now = time.monotonic(), time.time()
                calls = self._streams.take(stream, now, wall_now)
            if calls is None:
                return
            if calls:
                batch = messages.write_batch(calls, identity.key, now, wall_now)
                if len(batch) > messages.UNANNOUNCED_BYTES_MAX:
                    yield messages.write_batch([], identity.key, now, wall_now, len(batch))
                yield batch

    def _tick(self) -> None:
        while True:
            time.sleep(TICK_SECONDS)
            with self._lock:
                if self._client() is None:
                    self.close()
                self._streams.tick()
                if not self._streams.needs_ticks:
                    self._is_ticking = False
                    return

    def _close_unused_channels(self) -> None:
        for number in list(self._channels):
            if not self._streams.uses(number):
                self._channels.pop(number).close()

    # -------------------------------------------------------------------------------------- forks

    def suspend(self) -> None:
        with self._lock:
            self._streams.suspend()

    def disconnect(self, deadline: float) -> None:
        """Wait for the streams to drain, but not past the deadline, and close all channels."""
        with self._lock:
            readers = [each.reader for each in self._exchanges.values() if each.rpc is not None]
        for reader in readers:
            reader.join(max(0.0, deadline - time.monotonic()))
        with self._lock:
            self._streams.disconnect()
            self._close_unused_channels()
        for reader in readers:
            reader.join()

    def resume(self) -> None:
        with self._lock:
            self._streams.resume()

    def start_anew(self) -> None:
        """Forget the parent's calls and threads."""
        self._source.after_fork_in_child()
        self._reset()


def _close_all(channels: dict[int, grpc.Channel]) -> None:
    for channel in channels.values():
        channel.close()


def _closed() -> Exception:
    return RuntimeError("The client is closed. Make a new one.")


# A child that is forked while gRPC has a stream open crashes when it uses gRPC. So all clients
# leave their connections before a fork, and both processes connect anew.
_connections: weakref.WeakSet[Connection] = weakref.WeakSet()
_fork_lock = threading.Lock()


def _before_fork() -> None:
    _fork_lock.acquire()
    for connection in _connections:
        connection.suspend()
    deadline = time.monotonic() + FORK_DRAIN_SECONDS
    for connection in _connections:
        connection.disconnect(deadline)


def _after_fork_in_parent() -> None:
    for connection in _connections:
        connection.resume()
    _fork_lock.release()


def _after_fork_in_child() -> None:
    for connection in _connections:
        connection.start_anew()
    _fork_lock.release()


if hasattr(os, "register_at_fork"):  # Windows has no fork.
    os.register_at_fork(
        before=_before_fork,
        after_in_parent=_after_fork_in_parent,
        after_in_child=_after_fork_in_child,
    )
