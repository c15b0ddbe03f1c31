"""Virtual time for several pods in one event loop: their connections and their syncs are in it too.

`run(coroutine)` is `virtual_time.run` on a loop that never waits for the machine. A connection is a
pair of sockets, whose other end can read at once what was sent; a port is a number in a table of
the loop's; what would go to a thread is done by the loop a moment later. So a test tells the same
story on a busy machine as on an idle one, and an election takes no time.
"""

from __future__ import annotations

import asyncio
import functools
import itertools
import socket

from stator_node.engine.commit.sync_thread import SyncThread
from support.virtual_time import VirtualTimeLoop

THREAD_SECONDS = 0.001
TURN_SECONDS = 0.000_05  # so that timers come due while others keep the loop busy


class Listener:
    """What `create_server` gives. It is its own listening socket, too."""

    def __init__(self, listeners, address, protocol_factory):
        self._listeners = listeners
        self._address = address
        self.protocol_factory = protocol_factory
        self.sockets = [self]
        listeners[address] = self

    def getsockname(self):
        return self._address

    def close(self):
        if self._listeners.get(self._address) is self:
            del self._listeners[self._address]

    async def wait_closed(self):
        await asyncio.sleep(0)


class ExecutorSyncs(SyncThread):
    """Syncs by the loop's executor, which a virtual loop runs without a thread."""

    def begin(self):
        syncing = self._loop.run_in_executor(self, self._sync)
        syncing.add_done_callback(lambda done: self._done(done.exception()))


class HostsLoop(VirtualTimeLoop):
    """See the module."""

    def __init__(self):
        super().__init__()
        self._listeners = {}
        self._ports = itertools.count(20_000)

    def _run_once(self):
        self.jumping.now += TURN_SECONDS
        super()._run_once()

    async def create_server(self, protocol_factory, host, port, *, ssl=None, **_):
        assert ssl is None, "TLS is tried on real sockets"
        address = host, port or next(self._ports)
        if address in self._listeners:
            raise OSError(f"{address} is in use")
        return Listener(self._listeners, address, protocol_factory)

    async def create_connection(self, protocol_factory, host, port, **_):
        await asyncio.sleep(0)
        listener = self._listeners.get((host, port))
        if listener is None:
            raise ConnectionRefusedError(f"nobody listens at {host}:{port}")
        near, far = socket.socketpair()
        far.setblocking(False)
        peer = {"peername": (host, next(self._ports))}
        self._make_socket_transport(far, listener.protocol_factory(), extra=peer)
        return await super().create_connection(protocol_factory, sock=near)

    def run_in_executor(self, executor, function, *arguments):
        future = self.create_future()

        def work():
            if future.cancelled():
                return
            try:
                future.set_result(function(*arguments))
            except Exception as error:  # noqa: BLE001  # The future carries it to who waits.
                future.set_exception(error)

        self.call_later(THREAD_SECONDS, work)
        return future


def run(main):
    """Run a coroutine to its end. Tasks that it leaves behind are cancelled."""
    with asyncio.Runner(loop_factory=HostsLoop) as runner:
        return runner.run(main)


def in_virtual_time(test):
    """Makes a test of a coroutine function."""

    @functools.wraps(test)
    def in_loop(*given, **named):
        run(test(*given, **named))

    return in_loop
