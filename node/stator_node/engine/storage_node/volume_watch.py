"""Keeps a node whose volume was put back from a copy from voting and serving.

    volume   in the family "meta", with a checksum: JSON, version 1, of the volume's history and of
             the marks and gaps that this node remembers of its peers

The node stores a new mark (`volume_history.py`) twice a second while it applies
entries, and at once when a leader, range, member or table changes. No request waits for that.
Copies that lie between two marks can differ only by entries of the same terms, and Raft finds those
(`LogsDiverged`). See docs/design/quorum-recovery.md.

A copy can make a majority with a node that knows no better. So a node tells its gaps too once it
has had a leader, and whoever has heard them counts as rewound together with it.

Invariants: only a durable mark is told. A rewound node takes no Raft message and gives no report
ever again, so that others treat it as silent. It can still be the source of a restore.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from functools import partial
from itertools import islice
from typing import Final

import orjson

from stator_core.engine.volume_history import MARKS_PER_SECOND, VolumeHistory
from stator_core.model.formats import log_format
from stator_core.problems import Cause, Problem
from stator_core.raft.messages import NO_REPLICA
from stator_core.times import time_text
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.problem_notes import NOTE, RUNNING_SECONDS, of_ended_node
from stator_node.engine.cluster_client.view import MARK
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.control_requests import OK
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.remembered_marks import RememberedMarks
from stator_node.engine.transport.server import Inbound, Request
from stator_node.interfaces import StorageFailed

VERSION: Final = 1
VOLUME_KEY: Final = b"volume"
MARK_SECONDS: Final = 0.5
# A busy node stores its mark so long before it is told. It then shares a packet with the PING.
EARLY_SECONDS: Final = 0.03
ANSWER_SECONDS: Final = 2.0
PEERS_AT_ONCE: Final = 8  # In a larger pool they take turns.
GAPS_TOLD: Final = 3
ADVICE: Final = (
    "so it serves nothing. If the other pods serve all tables, give this one an empty volume "
    "(`kubectl stator replace POD`). Otherwise start all storage pods and run `kubectl stator "
    "recover` or `stator recover`, which shows what may be missing, or restore the pool from the "
    "archive."
)
ANSWERED_WHILE_REWOUND: Final = OperationCode.SOURCE, OperationCode.NODE_HEALTH


class VolumeWatch:
    def __init__(self, node: Node) -> None:
        """Make it before the node starts. Raises log_format.LogDamaged."""
        self._node, self._host = node, node.host
        self._remembered = node.links.hello.marks
        self._gaps_of_peers: dict[str, list[list[int]]] = {}
        self._has_had_leader = False
        self._history = self._load().started(node.host.clock.now())
        self._durable_mark = 0
        self._is_syncing = False
        self._early: asyncio.TimerHandle | None = None
        self._has_new_mark = False  # for entries that were applied, since the last look
        self._is_turn_due = False  # The next peers' turn waits for the sync.
        self._syncs, self._applied = 0, 0  # at the last look
        self._urgent: set[str] = set()  # the nodes of the replicas that have changed
        self._untold: dict[str, None] = {}  # those that lack the durable mark, in their turns
        self._remembered.on_met = self._compare
        self._tell_others, node.host.on_changed = node.host.on_changed, self._replica_changed
        node.host.on_diverged = partial(self._send, has_diverged=True)
        node.rewound_to = self.rewound_to
        node.requests.register({OperationCode.VOLUME_MARK: self._receive})
        node.requests.reported[MARK] = lambda: self._durable_mark
        if self._is_rewound():
            self._withdraw()
        self._advance()
        node.run(self._run)

    def rewound_to(self) -> float | None:
        """Return the time of the copy in epoch seconds, 0 if it is unknown, or None for no copy."""
        mark = self._history.rewound_to
        return None if mark is None else mark / MARKS_PER_SECOND

    def _is_rewound(self) -> bool:
        return self._history.rewound_to is not None

    # Storing marks, and telling them.

    async def _run(self) -> None:
        try:
            await periodic.every(MARK_SECONDS, self._look)
        finally:
            if self._early is not None:
                self._early.cancel()

    def _look(self) -> None:
        host = self._host
        if self._is_rewound():
            note = of_ended_node(host.node_id, host.links.hello.zone, self._problem())
            self._queue_peers()
            for node_id in self._next_peers():
                self._send(node_id, note=note | {"seconds": RUNNING_SECONDS})
            return
        if not self._has_new_mark:
            self._mark_applied()
        if self._has_new_mark:
            seconds = periodic.seconds_to_tick(MARK_SECONDS) - EARLY_SECONDS
            self._early = host.loop.call_later(seconds, self._mark_applied)
        if self._has_new_mark and self._is_syncing:
            self._is_turn_due = True
        elif self._untold:
            self._tell(self._next_peers())
        self._has_new_mark = False

    def _mark_applied(self) -> None:
        """Store a new mark if entries have been applied since the last call."""
        host = self._host
        if self._syncs != host.sync.times.begun and not self._is_syncing:
            self._syncs, before = host.sync.times.begun, self._applied
            self._applied = sum(each.log.applied for each in host.partitions.values())
            if self._applied != before:
                self._has_new_mark = True
                self._advance()

    def _replica_changed(self, hosted: HostedReplica) -> None:
        if hosted.state is not None:
            self._has_had_leader |= hosted.raft.state.leader != NO_REPLICA
            self._urgent.update(hosted.state.descriptor.node_ids)
            self._advance()
        self._tell_others(hosted)

    def _advance(self) -> None:
        if self._is_syncing or self._is_rewound():
            return
        self._history = self._history.advanced(self._host.clock.now())
        mark, urgent, self._urgent = self._history.mark, self._urgent, set()

        def durable() -> None:
            self._is_syncing = False
            if not self._is_rewound():
                self._durable_mark = mark
                self._queue_peers()
                self._tell(sorted(urgent.union(self._next_peers() if self._is_turn_due else ())))
            self._is_turn_due = False
            if self._urgent:
                self._advance()

        self._is_syncing = True
        self._store(durable)

    def _queue_peers(self) -> None:
        peers = [each for each in self._node.view.nodes if each != self._host.node_id]
        waiting = (each for each in self._untold if each in self._node.view.nodes)
        self._untold = dict.fromkeys((*waiting, *peers))

    def _next_peers(self) -> list[str]:
        return list(islice(filter(self._host.links.is_up, self._untold), PEERS_AT_ONCE))

    def _tell(self, node_ids: Iterable[str]) -> None:
        gaps = self._history.gaps[-GAPS_TOLD:] if self._has_had_leader else None
        for node_id in node_ids:
            self._send(node_id, mark=self._durable_mark, gaps=gaps)

    def _send(self, node_id: str, **members: object) -> None:
        links = self._host.links
        if links.route(node_id) is None:
            return
        self._untold.pop(node_id, None)
        body = orjson.dumps({"node_id": self._host.node_id, **members})
        links.request(node_id, 0, OperationCode.VOLUME_MARK, 0, body, ANSWER_SECONDS)

    def _receive(self, request: Request) -> None:
        told = orjson.loads(request.body)
        if told.get("has_diverged"):
            self._adopt(self._history.rewound())
        elif NOTE in told:
            self._node.requests.notes.take(told[NOTE])
        elif told["node_id"] in self._node.view.nodes:
            self._remembered.note(told["node_id"], told["mark"])
            if told["gaps"] is not None:
                self._gaps_of_peers[told["node_id"]] = told["gaps"]
            self._store()
        request.answer(Status.RESULT, OK)

    # A volume that has gone back.

    def _compare(self, shown: RememberedMarks) -> None:
        for marks in (shown.by_node, shown.passed_on):
            self._adopt(self._history.compared(marks.get(self._host.node_id, 0)))
        for node_id, gaps in self._known_gaps().items():
            self._adopt(self._history.compared_with_gaps(shown.by_node.get(node_id, 0), gaps))

    def _known_gaps(self) -> dict[str, list[list[int]]]:
        for node_id in self._gaps_of_peers.keys() - self._node.view.nodes.keys():
            del self._gaps_of_peers[node_id]
        return self._gaps_of_peers

    def _adopt(self, history: VolumeHistory) -> None:
        if history != self._history:
            was_rewound, self._history = self._is_rewound(), history
            self._store(lambda: None)
            if not was_rewound:
                self._withdraw()

    def _withdraw(self) -> None:
        host, server = self._host, self._node.server
        server.inbound = _Gate(server.inbound)
        host.problems.set(Cause.VOLUME_REWOUND, self._problem().detail)
        for hosted in tuple(host.partitions.values()):
            host.guard(hosted, hosted.raft.resign, host.now())
            host.process_soon(hosted)

    def _problem(self) -> Problem:
        at = self.rewound_to()
        copy = f"a copy of about {time_text(at)}" if at else "an old copy"
        found = f"the volume of node {self._host.node_id} is {copy}, or has followed one"
        return Problem(Cause.VOLUME_REWOUND, f"{found}. It lacks later writes, {ADVICE}")

    # The record.

    def _load(self) -> VolumeHistory:
        if (stored := self._host.store.get_from("meta", VOLUME_KEY)) is None:
            return VolumeHistory()
        members = orjson.loads(log_format.without_checksum(VOLUME_KEY, stored))
        for node_id in self._node.view.nodes:
            self._remembered.note(node_id, members["peers"].get(node_id, 0))
        self._gaps_of_peers = members["gaps_of_peers"]
        gaps = tuple((last, first) for last, first in members["gaps"])
        return VolumeHistory(members["mark"], gaps, members["rewound_to"])

    def _store(self, durable: Callable[[], None] | None = None) -> None:
        """Write the record before any later entry. It gets a sync of its own only for `durable`."""
        members = {
            "version": VERSION,
            "mark": self._history.mark,
            "gaps": self._history.gaps,
            "rewound_to": self._history.rewound_to,
            "peers": self._remembered.by_node,
            "gaps_of_peers": self._known_gaps(),
        }
        stored = log_format.with_checksum(VOLUME_KEY, orjson.dumps(members))
        try:
            self._host.store.write([("meta", VOLUME_KEY, stored)], sync=False)
        except StorageFailed as error:
            self._host.on_storage_failed(error)
        else:
            if durable is not None:
                self._host.sync.append((), durable)


class _Gate:
    """A `transport.server.Inbound`. Only a node that is rewound has one, so others pay nothing."""

    def __init__(self, inbound: Inbound) -> None:
        self._inbound = inbound

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None:
        """Drop it."""

    def request_received(self, sender: Hello, request: Request) -> None:
        if request.operation in ANSWERED_WHILE_REWOUND:
            self._inbound.request_received(sender, request)
        else:
            request.answer(Status.UNAVAILABLE, b"")
