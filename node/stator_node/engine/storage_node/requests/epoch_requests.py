"""Refuses the commands of replaced supervisors, and is the Paxos acceptor of the first start.

    supervisors   in the family "meta", with a checksum: JSON, version 1

Invariants: a command is obeyed only if its epoch is the greatest seen, and one without an epoch
only while none was seen. Only what is durable is reported or promised.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, Final

import orjson

from stator_core.engine.system_partition import creation
from stator_core.engine.system_partition.creation import Acceptor, Ballot
from stator_core.model.formats import log_format
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.system_partition.epochs import ENVELOPE, STEERED_SECONDS
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import OwnRequest, Request

VERSION: Final = 1
SUPERVISORS_KEY: Final = b"supervisors"


class EpochRequests:
    def __init__(self, host: ReplicaHost) -> None:
        """Raises log_format.LogDamaged, ValueError."""
        self._host = host
        self._epoch, self._acceptor = 0, Acceptor()
        self._steered_until = 0.0
        self._supervisor_host: str | None = None
        if (stored := host.store.get_from("meta", SUPERVISORS_KEY)) is not None:
            members = orjson.loads(log_format.without_checksum(SUPERVISORS_KEY, stored))
            self._epoch, self._acceptor = members["epoch"], creation.from_json(members["acceptor"])
        self._durable = self._members()

    def report(self) -> dict[str, Any]:
        """Return what the node's report says about supervisors.

        `is_steered`: a supervisor whose record is still in its directory sends commands. `host`:
        where the last command came from. Gateways look for the supervisor there too, because a DNS
        cache may still name only its predecessors.
        """
        if self._durable["epoch"]:
            return {"epoch": self._durable["epoch"], "host": self._supervisor_host}
        return {**self._durable, "is_steered": self._host.clock.monotonic() < self._steered_until}

    def admits(self, request: Request, epoch: int = 0) -> bool:
        """Return whether a command may be obeyed. If not, this has answered it."""
        if epoch < self._epoch:
            reason = f"a supervisor of epoch {self._epoch} leads; this one has {epoch or 'none'}"
            request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": reason}))
            return False
        if epoch > self._epoch:
            self._epoch = epoch
            self._store(lambda: None)
        elif not epoch and request.operation == OperationCode.CLAIM_UNITS:
            self._steered_until = self._host.clock.monotonic() + STEERED_SECONDS
        return True

    def unwrapped(self, request: Request) -> Request | None:
        """Return the command within a WITH_EPOCH, or None if it was refused."""
        epoch, operation = ENVELOPE.unpack_from(request.body)
        body = request.body[ENVELOPE.size :]
        command = OwnRequest(request.partition_id, operation, request.flags, body, request.answer)
        if not self.admits(command, epoch):
            return None
        self._supervisor_host = request.peer_host
        return command

    def propose(self, request: Request) -> None:
        """Handle either Paxos phase, {"ballot", "proposal"}, and answer the acceptor's state."""
        if not self.admits(request):
            return  # The system partition is whole already.
        asked = orjson.loads(request.body)
        proposal = creation.proposal_of(asked["proposal"])
        self._acceptor = self._acceptor.asked(Ballot(*asked["ballot"]), proposal)
        # Answer after the sync. A promise lost in a crash could let two proposals be chosen.
        self._store(partial(request.answer, Status.RESULT, orjson.dumps(self._acceptor.to_json())))

    def _members(self) -> dict[str, Any]:
        return {"version": VERSION, "epoch": self._epoch, "acceptor": self._acceptor.to_json()}

    def _store(self, done: Callable[[], None]) -> None:
        members = self._members()

        def durable() -> None:
            assert members["epoch"] >= self._durable["epoch"], "a reported epoch never falls"
            self._durable = members
            done()

        stored = log_format.with_checksum(SUPERVISORS_KEY, orjson.dumps(members))
        self._host.sync.append([("meta", SUPERVISORS_KEY, stored)], durable)
