"""The client for calls to other Regions. A link is opened on demand, and closed when unused.

Each call raises the other Region's DynamoDBError, or `RegionUnreachable` for the link itself.
"""

from __future__ import annotations

import asyncio
import random
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import orjson

from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.features.global_tables import copy_messages
from stator_core.json_types import Members
from stator_core.model.tables.replication import Peer
from stator_node import periodic
from stator_node.engine.cluster_client.partition_call import refused_error
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import NO_HISTORY, Status
from stator_node.engine.transport.tls_files import TlsRefused, is_loopback
from stator_node.features.global_tables.links import protocol
from stator_node.features.global_tables.links.link import RegionLink, RegionUnreachable
from stator_node.features.global_tables.links.protocol import Call
from stator_node.interfaces import Clock

__all__ = ["RegionCalls", "RegionUnreachable"]

ANSWER_SECONDS = 10.0  # more than the other Region's own patience with its partitions
UNUSED_SECONDS = 60.0


class RegionCalls:
    def __init__(
        self,
        region: str,
        clock: Clock,
        chance: Callable[[], float] = random.random,
        *,
        tls: Path | None = None,
        is_private: Callable[[str], bool] = is_loopback,
    ) -> None:
        """Prepare calls from the own `region`.

        Without the directory `tls`, only private hosts are called.
        """
        self.compression: LinkCompression | None = None
        self._hello = protocol.hello_of(region)
        self._clock = clock
        self._chance = chance
        self._tls = tls
        self._is_private = is_private
        self._links: dict[tuple[str, str], RegionLink] = {}
        self._bad_files: tuple[object, str] = None, ""  # their signature, and what is wrong

    async def carry(self, peer: Peer, body: bytes) -> bytes:
        """Send a body to a peer and return its answer, as a `Carrier` does.

        A batch is compressed with its table's id as the history. A copy's files are compressed
        already, and a guarded table's batches, which come with a checksum, must not be.
        """
        is_final = body.startswith((copy_messages.MARK, protocol.CHECKSUM_MARK))
        history = NO_HISTORY if is_final else int.from_bytes(f"table {peer.table_id}".encode())
        return await self.call(peer.region, peer.endpoint, Call.BATCH, body, history)

    async def ask(self, region: str, endpoint: str, members: Members) -> Members:
        """Send a message to that Region's controller, and return its answer.

        Its 500 or 503 may reach a client, who must not take it for one of the own Region.
        """
        try:
            answer = await self.call(region, endpoint, Call.MESSAGE, orjson.dumps(members))
        except RegionUnreachable:
            raise
        except (InternalServerError, ServiceUnavailable) as error:
            raise type(error)(f"Region {region} answers: {error.message}") from None
        return dict(orjson.loads(answer))

    async def call(
        self, region: str, endpoint: str, call: Call, body: bytes, history: int = NO_HISTORY
    ) -> bytes:
        """Make a call and return its answer, which is a JSON object.

        Only some operations of clients have an empty answer.
        """
        link = self._links.get((region, endpoint)) or self._open(region, endpoint)
        status, answer = await link.ask(call, body, ANSWER_SECONDS, history)
        members = {} if call is Call.CLIENT and not answer else protocol.members_of(answer)
        if members is not None and status is Status.RESULT:
            return answer
        if members and status is Status.REFUSED and isinstance(members.get("message"), str | None):
            with suppress(KeyError, TypeError):
                raise refused_error(answer)
        message = f"The answer of Region {region} at {endpoint} cannot be read"
        raise RegionUnreachable(message, "BadAnswer", was_sent=True)

    def close(self) -> None:
        while self._links:
            self._links.popitem()[1].close()

    def _open(self, region: str, endpoint: str) -> RegionLink:
        if region == self._hello.sender_id:
            raise RegionUnreachable(f"{region} is the name of this very Region", "WrongRegion")
        try:
            link = self._links[region, endpoint] = self._link(region, endpoint)
        except TlsRefused as error:
            message = f"Region {region} at {endpoint} is not called: {error}"
            raise RegionUnreachable(message, "CertificateRefused") from None
        except ValueError as error:
            raise RegionUnreachable(f"Region {region} is not called: {error}") from None
        self._close_if_unused((region, endpoint))
        return link

    def _link(self, region: str, endpoint: str) -> RegionLink:
        files = (
            protocol.tls_files(self._tls, protocol.certified_name(region)) if self._tls else None
        )
        if files is None and not self._is_private(protocol.address_of(endpoint).host):
            raise TlsRefused("links beyond this machine need --region-tls")
        signature = files.signature() if files else ()
        if signature != self._bad_files[0]:  # Reading them is slow, and every sender asks.
            try:
                return RegionLink(
                    self._hello,
                    region,
                    endpoint,
                    files,
                    self._clock,
                    self._chance,
                    self.compression,
                )
            except TlsRefused as error:
                self._bad_files = signature, str(error)
        raise TlsRefused(self._bad_files[1])

    @periodic.timer
    def _close_if_unused(self, key: tuple[str, str]) -> None:
        link = self._links.get(key)
        if link is not None and link.was_used:
            link.was_used = False
            asyncio.get_running_loop().call_later(UNUSED_SECONDS, self._close_if_unused, key)
        elif link is not None:
            self._links.pop(key).close()
