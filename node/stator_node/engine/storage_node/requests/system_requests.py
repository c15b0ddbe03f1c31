"""Answers requests to a replica of the system partition. Its `messages.py` has the bodies.

Invariants: a head is revealed only once it is committed, and every write shares its entry with the
new head. So the log orders writes and claims, and the old epoch cannot write after a claim.
"""

from __future__ import annotations

from typing import Final

from stator_core.engine.system_partition import candidates, records
from stator_core.engine.system_partition import head as system_head
from stator_core.engine.system_partition.candidates import Candidates
from stator_core.engine.system_partition.head import HEAD_KEY, Head, Lease
from stator_core.engine.system_partition.records import SYSTEM_PARTITION, Section
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.requests.partition_requests import OfBytes, RequestKinds
from stator_node.engine.system_partition import messages
from stator_node.interfaces import Clock

PAGE_BYTES: Final = 512 * 1024  # so that item requests wait for no more than one page


def kinds(clock: Clock) -> RequestKinds:
    """For `PartitionRequests.register`."""

    def of(hosted: HostedReplica, _executor: ItemExecutor, _guard: KeyGuard) -> dict[int, OfBytes]:
        if hosted.partition_id != SYSTEM_PARTITION:
            return {}
        replica = _SystemReplica(hosted, clock)
        return {
            OperationCode.SYSTEM_LEASE: replica.lease,
            OperationCode.SYSTEM_READ: replica.read,
            OperationCode.SYSTEM_CLAIM: replica.claim,
            OperationCode.SYSTEM_WRITE: replica.write,
        }

    reads = OperationCode.SYSTEM_LEASE, OperationCode.SYSTEM_READ
    return RequestKinds(of, reads, (OperationCode.SYSTEM_CLAIM, OperationCode.SYSTEM_WRITE))


class _SystemReplica:
    """The operations on the system partition. All may raise Damaged and StorageFailed."""

    def __init__(self, hosted: HostedReplica, clock: Clock) -> None:
        self._hosted = hosted
        self._commit = hosted.commit
        self._clock = clock
        self._lease = Lease()
        self._candidates = Candidates()

    def lease(self, body: bytes) -> Answer:
        asked, head = messages.decode(body)[0], self._applied()
        if asked["epoch"] == head.epoch:
            (self._lease.release if asked["releases"] else self._lease.renew)(*self._now())
        is_free = self._lease.is_free(head, *self._now())
        now, others = self._clock.monotonic(), self._candidates
        if asked["candidate"] is not None:
            others.note(candidates.from_json(asked["candidate"]), now)
        told = {
            "is_free": is_free,
            "renewals": self._lease.renewals,
            "candidates": [each.to_json() for each in others.present(now)],
            "gateway_waits": others.gateway_waits(now),
        }
        return messages.encode({"head": head.to_json(), **told})

    def read(self, body: bytes) -> Answer:
        asked, head = messages.decode(body)[0], self._applied()
        self._candidates.note_read(asked["by"], self._clock.monotonic())
        start, end = records.bounds(asked["section"])
        found: list[StoredWrite] = []
        size, following = 0, None
        if asked["known"] != head.account_revision:
            start = max(start, bytes.fromhex(asked["start"]))
            for key, stored in self._commit.store.cursor("items", start, end):
                if size > PAGE_BYTES:
                    following = key.hex()
                    break
                size += len(key) + len(item_format.payload_of(key, stored))
                found.append(("items", key, stored))
        return messages.encode({"head": head.to_json(), "next": following}, found)

    def claim(self, body: bytes) -> Answer:
        asked = messages.decode(body)[0]
        before = after = system_head.read(self._commit.item(HEAD_KEY))
        if asked["at_once"] or self._lease.is_free(before, *self._now()):
            after = before.claimed(asked["supervisor"], asked["after"], asked["epoch"])
        return self._change(before, after, [])

    def write(self, body: bytes) -> Answer:
        asked, writes = messages.decode(body)
        start, end = records.bounds(Section.ACCOUNT)
        before = system_head.read(self._commit.item(HEAD_KEY))
        after = before.written(
            asked["epoch"],
            asked["revision"],
            of_account=any(start <= key < end for _, key, _ in writes),
        )
        return self._change(before, after, writes)

    def _change(self, before: Head, after: Head, writes: list[StoredWrite]) -> Answer:
        answer = messages.encode({"head": after.to_json()})
        if after != before:
            self._lease.renew(*self._now())
            group = self._commit.stage_together([*writes, ("items", HEAD_KEY, after.stored())])
            return self._commit.answer_after(group, answer)
        # The head may still be in flight. Answering a repeated write early would call it committed.
        witness = self._commit.witness(HEAD_KEY)
        return answer if witness is None else self._commit.answer_after(witness, answer)

    def _applied(self) -> Head:
        return system_head.read(self._commit.store.get(HEAD_KEY))

    def _now(self) -> tuple[int, float]:
        return self._hosted.raft.term, self._clock.monotonic()
