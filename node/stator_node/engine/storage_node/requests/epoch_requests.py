"""Refuses the commands of replaced supervisors.

    supervisors   in the family "meta", with a checksum: {"version": 1, "epoch"}

Invariants: a command is obeyed only if no greater epoch was seen. Only a durable one is reported.
"""

from __future__ import annotations

from typing import Any, Final

import orjson

from stator_core.model.formats import log_format
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.system_partition.epochs import ENVELOPE
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import OwnRequest, Request

VERSION: Final = 1
SUPERVISORS_KEY: Final = b"supervisors"


class EpochRequests:
    def __init__(self, host: ReplicaHost) -> None:
        """Raises log_format.LogDamaged, ValueError."""
        self._host = host
        self._epoch = 0
        self._supervisor_host: str | None = None
        if (stored := host.store.get_from("meta", SUPERVISORS_KEY)) is not None:
            self._epoch = orjson.loads(log_format.without_checksum(SUPERVISORS_KEY, stored))[
                "epoch"
            ]
        self._durable_epoch = self._epoch

    def report(self) -> dict[str, Any]:
        """Return what the node's report says about supervisors.

        `host` is where the last command came from. Gateways look for the supervisor there too,
        because a DNS cache may still name only its predecessors.
        """
        return {"epoch": self._durable_epoch, "host": self._supervisor_host}

    def admits(self, request: Request, epoch: int = 0) -> bool:
        """Return whether a command may be obeyed. If not, this has answered it."""
        if epoch < self._epoch:
            reason = f"a supervisor of epoch {self._epoch} leads; this one has {epoch or 'none'}"
            request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": reason}))
            return False
        if epoch > self._epoch:
            self._epoch = epoch
            self._store(epoch)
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

    def _store(self, epoch: int) -> None:
        def durable() -> None:
            assert epoch >= self._durable_epoch, "a reported epoch never falls"
            self._durable_epoch = epoch

        content = orjson.dumps({"version": VERSION, "epoch": epoch})
        stored = log_format.with_checksum(SUPERVISORS_KEY, content)
        self._host.sync.append([("meta", SUPERVISORS_KEY, stored)], durable)
