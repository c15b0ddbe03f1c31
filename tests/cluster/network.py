"""Wires between the storage processes of one machine that can be cut, in one direction or in both.

Each ordered pair of zones has a forwarder of its own; `lay` tells the processes to reach each other
by these. A cut wire holds what is on it: a TCP connection never loses a part of its bytes, and what
was held arrives late when the wire is mended, unless one side has hung up by then.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import select
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

from cluster.frames import FramePeer
from cluster.zones import ZONES, Zones
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from stator_node.processes import cluster_file
from stator_node.processes.cluster_file import Place

PIECE_BYTES = 65_536
LOOK_SECONDS = 0.02


class Network:
    """All wires. Use as a context manager: at the end the processes have their own addresses."""

    def __init__(self, zones: Zones) -> None:
        self._zones = zones
        self._cut: set[tuple[str, str]] = set()  # (from zone, to zone): nothing passes that way
        self._blocked: set[tuple[str, str]] = set()  # nor on connections that are made that way
        self._closed = threading.Event()
        self._listeners: dict[tuple[str, str], socket.socket] = {}
        self._places: dict[str, Place] = {}

    def __enter__(self) -> Network:
        for pair in itertools.permutations(ZONES, 2):
            self.wire(*pair)
        self.refresh()
        return self

    def __exit__(self, *_: object) -> None:
        self._cut.clear()
        self._introduce(lambda _, other: self._places[other].port)
        self._closed.set()
        for listener in self._listeners.values():
            listener.close()

    def wire(self, own: str, zone: str) -> int:
        """Lay a wire from a zone, or from a process of any other name. Gives its port."""
        listener = self._listeners[own, zone] = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self._accept, args=((own, zone), listener), daemon=True).start()
        return listener.getsockname()[1]

    @contextmanager
    def cut(self, *wires: tuple[str, str]) -> Iterator[None]:
        """Let nothing pass from the first zone of a pair to the second."""
        self._cut.update(wires)
        try:
            yield
        finally:
            self._cut.difference_update(wires)

    @contextmanager
    def block_calls(self, *wires: tuple[str, str]) -> Iterator[None]:
        """As a firewall: the first zone of a pair cannot call the second, but answers its calls."""
        self._blocked.update(wires)
        try:
            yield
        finally:
            self._blocked.difference_update(wires)

    def refresh(self) -> None:
        """Lay the wires, again where a node has become another one since."""
        self._introduce(
            lambda own, other: (
                self._places[other].port
                if own == other
                else self._listeners[own, other].getsockname()[1]
            )
        )

    def _introduce(self, port_of: Callable[[str, str], int]) -> None:
        """Tell each process where it reaches the others."""
        cluster = cluster_file.read(self._zones.data / "control")
        self._places = cluster.nodes
        for own, place in self._places.items():
            members = {
                known.name: {"host": "127.0.0.1", "port": port_of(own, other), "zone": other}
                for other, known in self._places.items()
            }
            with FramePeer(cluster, place) as peer:
                assert peer.ask(OperationCode.TELL_ADDRESSES, members).status is Status.RESULT

    # Forwarding.

    def _accept(self, pair: tuple[str, str], listener: socket.socket) -> None:
        own, other = pair
        while True:
            try:
                near, _ = listener.accept()
            except OSError:
                return  # It is closed.
            try:
                far = socket.create_connection(("127.0.0.1", self._places[other].port), 2.0)
            except OSError:
                near.close()
                continue
            for source, sink, way in ((near, far, (own, other)), (far, near, (other, own))):
                is_cut = lambda way=way: way in self._cut or pair in self._blocked
                pumped = source, sink, is_cut, self._closed
                threading.Thread(target=_pump, args=pumped, daemon=True).start()


class ProcessWires:
    """A forwarder before each node, which can cut off one process. `ports` lead to the nodes.

    It knows a process by the id in the name that it gives in its HELLO.
    """

    def __init__(self, node_ports: Iterable[int]) -> None:
        self._cut: set[int] = set()
        self._closed = threading.Event()
        self._listeners = {port: socket.create_server(("127.0.0.1", 0)) for port in node_ports}
        self.ports = [each.getsockname()[1] for each in self._listeners.values()]
        for each in self._listeners.items():
            threading.Thread(target=self._accept, args=each, daemon=True).start()

    def close(self) -> None:
        self._closed.set()
        for listener in self._listeners.values():
            listener.close()

    @contextmanager
    def cut(self, pid: int) -> Iterator[None]:
        self._cut.add(pid)
        try:
            yield
        finally:
            self._cut.discard(pid)

    def _accept(self, port: int, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):  # It is closed.
            while True:
                near, _ = listener.accept()
                threading.Thread(target=self._forward, args=(near, port), daemon=True).start()

    def _forward(self, near: socket.socket, port: int) -> None:
        try:
            hello = near.recv(PIECE_BYTES, socket.MSG_PEEK)
            far = socket.create_connection(("127.0.0.1", port))
        except OSError:
            near.close()
            return
        named = re.search(re.escape(socket.gethostname().encode()) + rb"-(\d+)", hello)
        is_cut = lambda: named is not None and int(named[1]) in self._cut
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=_pump, args=(far, near, is_cut, self._closed), daemon=True).start()
        _pump(near, far, is_cut, self._closed)


def _pump(
    source: socket.socket, sink: socket.socket, is_cut: Callable[[], bool], closed: threading.Event
) -> None:
    """Carry bytes one way until either end hangs up."""
    with contextlib.suppress(OSError, ValueError):
        while not closed.is_set():
            if is_cut():
                time.sleep(LOOK_SECONDS)
                continue
            if not select.select([source], [], [], 0.1)[0]:
                continue
            piece = source.recv(PIECE_BYTES)
            if not piece:
                break
            while is_cut() and not closed.is_set():
                time.sleep(LOOK_SECONDS)
            sink.sendall(piece)
    for end in (source, sink):
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)
        end.close()
