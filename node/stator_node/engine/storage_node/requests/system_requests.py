"""Answers requests to a replica of the system partition. Its `messages.py` has the bodies.

Invariants: a head is revealed only once it is committed, and every write shares its entry with the
new head. So the log orders writes and claims, and the old epoch cannot write after a claim.
"""

from __future__ import annotations

from typing import Final

from stator_core.engine.system_partition import candidates, records
from stator_core.engine.system_partition import head as system_head
from stator_core.engine.system_partition.candidates import Candidates
from stator_core.engine.system_partition.catalog_changes import CatalogChanges, is_of_catalog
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
CHANGES_BYTES_MAX: Final = 4 * PAGE_BYTES  # A gateway that lacks more reads the whole catalog.


def kinds(clock: Clock) -> RequestKinds:
    """For `PartitionRequests.register`."""

    def of(hosted: HostedReplica, _executor: ItemExecutor, _guard: KeyGuard) -> dict[int, OfBytes]:
        if hosted.partition_id != SYSTEM_PARTITION:
            return {}
        replica = _SystemReplica(hosted, clock)
        return {
            OperationCode.SYSTEM_LEASE: replica.lease,
            OperationCode.SYSTEM_READ: replica.read,
            OperationCode.SYSTEM_CATALOG: replica.catalog,
            OperationCode.SYSTEM_CLAIM: replica.claim,
            OperationCode.SYSTEM_WRITE: replica.write,
        }

    reads = OperationCode.SYSTEM_LEASE, OperationCode.SYSTEM_READ, OperationCode.SYSTEM_CATALOG
    return RequestKinds(of, reads, (OperationCode.SYSTEM_CLAIM, OperationCode.SYSTEM_WRITE))


class _SystemReplica:
    """The operations on the system partition. All may raise Damaged and StorageFailed."""

    def __init__(self, hosted: HostedReplica, clock: Clock) -> None:
        self._hosted = hosted
        self._commit = hosted.commit
        self._clock = clock
        self._lease = Lease()
        self._candidates = Candidates()
        self._catalog_changes = CatalogChanges()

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
        if asked["known"] == head.account_revision:
            return messages.encode({"head": head.to_json(), "next": None})
        found, following = self._page(asked["section"], asked["start"])
        return messages.encode({"head": head.to_json(), "next": following}, found)

    def catalog(self, body: bytes) -> Answer:
        """Answer with the records that have changed since a version, or else a page of all."""
        asked, head = messages.decode(body)[0], self._applied()
        changed = self._changed_between(asked["known"], head.catalog_version)
        told = {"head": head.to_json(), "is_whole": changed is None}
        if changed is not None:
            return messages.encode({**told, "next": None}, changed)
        found, following = self._page(Section.RECORDS, asked["start"])
        of_catalog = [write for write in found if _is_of_catalog(write[1])]
        return messages.encode({**told, "next": following}, of_catalog)

    def _changed_between(self, known: str | None, present: str) -> list[StoredWrite] | None:
        keys = None if known is None else self._catalog_changes.keys_between(known, present)
        if keys is None:
            return None
        found: list[StoredWrite] = []
        size = 0
        for key in sorted(keys):
            stored = self._commit.store.get(key)
            found.append(("items", key, stored))
            size += len(stored or b"")
            if size > CHANGES_BYTES_MAX:
                return None
        return found

    def _page(self, section: int, position: str) -> tuple[list[StoredWrite], str | None]:
        """Return a section's records from a position on, and where they continue."""
        start, end = records.bounds(section)
        found: list[StoredWrite] = []
        size = 0
        for key, stored in self._commit.store.cursor(
            "items", max(start, bytes.fromhex(position)), end
        ):
            if size > PAGE_BYTES:
                return found, key.hex()
            size += len(key) + len(item_format.payload_of(key, stored))
            found.append(("items", key, stored))
        return found, None

    def claim(self, body: bytes) -> Answer:
        asked = messages.decode(body)[0]
        before = after = system_head.read(self._commit.item(HEAD_KEY))
        if asked["at_once"] or self._lease.is_free(before, *self._now()):
            after = before.claimed(asked["supervisor"], asked["after"], asked["epoch"])
        return self._change(before, after, [])

    def write(self, body: bytes) -> Answer:
        asked, writes = messages.decode(body)
        start, end = records.bounds(Section.ACCOUNT)
        of_catalog = [key for _, key, _ in writes if _is_of_catalog(key)]
        before = system_head.read(self._commit.item(HEAD_KEY))
        after = before.written(
            asked["epoch"],
            asked["revision"],
            of_account=any(start <= key < end for _, key, _ in writes),
            of_catalog=bool(of_catalog),
        )
        if after.catalog_version != before.catalog_version:
            self._catalog_changes.note(before.catalog_version, after.catalog_version, of_catalog)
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


def _is_of_catalog(key: bytes) -> bool:
    return is_of_catalog(records.name_of(key))
