"""The client of the system partition, for supervisors and gateways. See `messages.py`."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from stator_core.engine.system_partition import candidates, records
from stator_core.engine.system_partition import head as system_head
from stator_core.engine.system_partition.candidates import Candidate
from stator_core.engine.system_partition.head import Head
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, Section
from stator_core.errors import DynamoDBError
from stator_core.json_types import Members
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import StoredWrite
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.system_partition import messages
from stator_node.interfaces import StorageFailed

ANSWER_SECONDS: Final = 3.0  # an election is over by then
AWAY: Final = "the control store cannot be reached: most of its replicas are unavailable"


class StoreAway(StorageFailed):
    """The system partition does not answer, or another supervisor leads."""


@dataclass(frozen=True, slots=True)
class Page:
    """`records` by name. `next` is where the section continues, or None at its end."""

    head: Head
    records: dict[bytes, bytes]
    next: str | None


@dataclass(frozen=True, slots=True)
class CatalogPage:
    """With `is_whole`, a page of all the catalog's records. Else all changed ones; None is gone."""

    version: str
    records: dict[bytes, bytes | None]
    next: str | None
    is_whole: bool


class LeaseState(NamedTuple):
    head: Head
    is_free: bool
    renewals: int
    candidates: list[Candidate]
    gateway_waits: bool


class SystemClient:
    """Every call raises StoreAway if no answer came. The request may still have taken effect."""

    def __init__(self, calls: PartitionCalls) -> None:
        self._calls = calls
        self.view = calls.view

    def has_majority(self, without: Container[str] = ()) -> bool:
        """Return whether the links to a majority of the system partition's voters are up."""
        partition = self.view.partition_of(SYSTEM_IDENTIFIER, 0)
        voters = () if partition is None else partition.voters
        counted = (each.node_id for each in voters if each.node_id not in without)
        return 2 * sum(map(self.view.links.is_up, counted)) > len(voters)

    def grace_seconds(self) -> float:
        """Return how much longer than usual an election and a commit take in a starved cluster."""
        return 2 * self.view.links.grace_seconds

    async def lease(
        self, epoch: int = 0, *, releases: bool = False, candidate: Candidate | None = None
    ) -> LeaseState:
        """Renew or release an epoch's lease. Without an epoch, only look at it, as `candidate`."""
        asked = {
            "epoch": epoch,
            "releases": releases,
            "candidate": candidate and candidate.to_json(),
        }
        head, members, _ = await self._ask(OperationCode.SYSTEM_LEASE, asked)
        others = [candidates.from_json(each) for each in members["candidates"]]
        waits = members["gateway_waits"]
        return LeaseState(head, members["is_free"], members["renewals"], others, waits)

    async def claim(self, supervisor: str, after: int, epoch: int, *, at_once: bool) -> Head:
        """Claim `epoch` if the present one is still `after`. `at_once` ignores the lease."""
        asked = {"supervisor": supervisor, "after": after, "epoch": epoch, "at_once": at_once}
        return (await self._ask(OperationCode.SYSTEM_CLAIM, asked))[0]

    async def write(self, epoch: int, revision: int, writes: Sequence[StoredWrite]) -> Head:
        asked = {"epoch": epoch, "revision": revision}
        return (await self._ask(OperationCode.SYSTEM_WRITE, asked, writes))[0]

    async def page(
        self, section: Section, start: str = "", known: int | None = None, *, by: str = "supervisor"
    ) -> Page:
        """Read a page, empty if the account's revision is `known`. Raises item_format.Damaged."""
        asked = {"section": int(section), "start": start, "known": known, "by": by}
        head, members, found = await self._ask(OperationCode.SYSTEM_READ, asked)
        by_name = {
            records.name_of(key): item_format.payload_of(key, value or b"")
            for _, key, value in found
        }
        return Page(head, by_name, members["next"])

    async def catalog(self, known: str | None, start: str = "") -> CatalogPage:
        """Read the catalog's changes since the version `known`. Raises item_format.Damaged."""
        return catalog_page(
            await self.send(OperationCode.SYSTEM_CATALOG, catalog_request(known, start))
        )

    async def send(self, code: OperationCode, body: bytes) -> bytes:
        seconds = ANSWER_SECONDS + self.grace_seconds()
        try:
            return await self._calls.send(SYSTEM_IDENTIFIER, [0], code, body, seconds=seconds)
        except DynamoDBError as error:
            raise StoreAway(AWAY) from error

    async def _ask(
        self,
        code: OperationCode,
        asked: Members,
        writes: Sequence[StoredWrite] = (),
    ) -> tuple[Head, Members, list[StoredWrite]]:
        members, found = messages.decode(await self.send(code, messages.encode(asked, writes)))
        return system_head.from_json(members["head"]), members, found


def catalog_request(known: str | None, start: str) -> bytes:
    return messages.encode({"known": known, "start": start})


def catalog_page(answer: bytes) -> CatalogPage:
    """Raises item_format.Damaged, ValueError."""
    members, found = messages.decode(answer)
    by_name = {
        records.name_of(key): None if value is None else item_format.payload_of(key, value)
        for _, key, value in found
    }
    version = system_head.from_json(members["head"]).catalog_version
    return CatalogPage(version, by_name, members["next"], members["is_whole"])
