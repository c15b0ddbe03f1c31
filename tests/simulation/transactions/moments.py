"""Tells of each step of a transaction in a simulated cluster, so that a fault can be aimed at it.

A request is `sent`, `received` and `answered`, and its answer `heard`. An entry with a lock, a
decision or a memo is `logged`, `synced` and `applied` at each replica. The listener is called when
the process has ended that turn of its loop; what it has sent or answered has seldom left by then.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from simulation.cluster_world import ClusterWorld
from simulation.machines.world import Node
from stator_core.model.formats import log_format
from stator_core.model.formats.transaction_format import KINDS
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.server import OwnRequest, Request
from stator_node.interfaces import Operation

NAMES = ("PREPARE", "DECIDE", "FINISH", "ABORT", "FATE", "READ_TOGETHER", "WRITE_ONCE")
REQUESTS = {OperationCode[name]: name for name in NAMES}


class Moment(NamedTuple):
    what: str  # such as "PREPARE sent" or "entry synced"
    node: str
    partition: int


class Moments:
    """Make it before the cluster runs."""

    def __init__(self, cluster: ClusterWorld) -> None:
        self.listener: Callable[[Moment], None] = lambda _: None
        self._world = cluster.world
        cluster.on_storage = self._tap_storage

    def _tell(self, what: str, node: str, partition: int) -> None:
        self._world.after(0, self.listener, Moment(what, node, partition))

    def _telling(self, call: Callable[..., None], *moment: Any) -> Callable[..., None]:
        def told(*arguments: Any) -> None:
            self._tell(*moment)
            call(*arguments)

        return told

    def tap_links(self, node: str, links: Any) -> None:
        honest = links.ask

        def ask(node_id: str, partition: int, code: int, *more: Any) -> None:
            flags, body, seconds, answered, *history = more
            if code in REQUESTS:
                self._tell(f"{REQUESTS[code]} sent", node, partition)
                answered = self._telling(answered, f"{REQUESTS[code]} heard", node, partition)
            honest(node_id, partition, code, flags, body, seconds, answered, *history)

        links.ask = ask

    def _tap_storage(self, node: Node, product: Any) -> None:
        self.tap_links(node.name, product.links)
        self._tap_disk(node.name, node.disk)
        honest = product.items.handle

        def handle(request: Request, asked: bool = False) -> None:
            code, partition = request.operation, request.partition_id
            if code in REQUESTS and not asked:
                name = REQUESTS[code]
                self._tell(f"{name} received", node.name, partition)
                answer = self._telling(request.answer, f"{name} answered", node.name, partition)
                request = OwnRequest(partition, code, request.flags, request.body, answer)
            honest(request, asked)

        product.items.handle = handle

    def _tap_disk(self, node: str, disk: Any) -> None:
        honest_write, honest_sync = disk.write, disk.sync
        unsynced: list[int] = []

        def write(operations: Sequence[Operation], *, sync: bool) -> None:
            applies = False
            for family, key, value in operations:
                applies |= family == "transactions"
                if family == "log" and applies:  # The applied index follows what is applied.
                    self._tell("entry applied", node, log_format.partition_of(key))
                    break
                if family == "log" and value and any(kind in value for kind in KINDS):
                    unsynced.append(log_format.partition_of(key))
                    self._tell("entry logged", node, unsynced[-1])
            honest_write(operations, sync=sync)

        def sync() -> None:
            honest_sync()
            while unsynced:
                self._tell("entry synced", node, unsynced.pop())

        disk.write, disk.sync = write, sync
