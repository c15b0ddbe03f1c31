"""Discovers pods by DNS name: resolves it repeatedly and greets every address.

A seed is a name with a port, such as a headless Service's. Each address gets a HELLO that names no
receiver, and whoever answers is passed to the keeper of links (`cluster_client/view.py`,
`remote_tables.py`). Invariants: pods that were found stay known while DNS is down; an address is
not asked again while its pod is linked, but is once another pod has taken it over; a pod of
another incarnation is passed to nobody.

A lookup is never given up, since a resolver repeats a lost query only after five seconds. Each name
has one lookup under way at most, and its last answer counts meanwhile.
"""

from __future__ import annotations

import asyncio
import logging
import socket
import ssl
from collections.abc import Callable, Sequence

from stator_core.engine.system_partition import birth
from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import (
    FrameRefused,
    Hello,
    Kind,
    decode_hello,
    decode_refusal,
    encode_hello,
)
from stator_node.engine.transport.incarnation import Incarnation
from stator_node.engine.transport.links import Address
from stator_node.engine.transport.peer_warnings import PeerWarnings
from stator_node.printing import host_and_port
from stator_node.problems import Problems

logger = logging.getLogger(__name__)

LOOK_SECONDS = 1.0
ANSWER_SECONDS_MAX = 2.0
FIRST_LOOKUP_SECONDS_MAX = 30.0
ADDRESSES_MAX = 1_024
SUPERSEDED = "a pool of a later incarnation answers at --seeds: start this process again to join it"


class Seeds:
    """Looks for pods, and reports those that it finds."""

    def __init__(
        self,
        seeds: Sequence[tuple[str, int]],
        hello: Hello,
        joined: Callable[[Hello, Address], None],
        is_linked: Callable[[str], bool],
        tls: Callable[[], ssl.SSLContext | None],
        *,
        takes_latest: bool = False,
        only_serving: bool = False,
        one_listens: bool = False,
        reported_host: Callable[[], str | None] = lambda: None,
        problems: Problems | None = None,
    ) -> None:
        """`joined` is called for each pod that answers, unless it `is_linked` already.

        `tls` is called for each connection, because certificates are renewed.
        `takes_latest`: a process without an incarnation takes the latest of those that answer.
        `superseded` is set once a pod of a later incarnation than the process's has answered.
        `only_serving`: pods of a provisional incarnation count as silent.
        `one_listens`: only one of the pods listens, so the others' refusals are not logged.
        `reported_host`: one more host to try at the seeds' ports, which DNS may not know yet.
        `problems`: a storage node's. It has VolumeSuperseded while a later incarnation answers.
        """
        self.superseded = asyncio.Event()
        self.on_succeeded: Callable[[str], None] = lambda _: None  # by one that has taken its data
        self._takes_latest = takes_latest
        self._only_serving = only_serving
        self._problems = problems
        self._later = ""  # the refusal of a later incarnation, if the present look has met one
        self._one_listens = one_listens
        self._reported_host = reported_host
        self._lookups: dict[Address, asyncio.Task[None]] = {}  # those that are under way
        self._resolved: dict[Address, list[Address]] = {}
        self._tls = tls
        self._seeds = [Address(host, port) for host, port in seeds]
        self._hello = hello
        self._joined = joined
        self._is_linked = is_linked
        self._met: dict[Address, str] = {}
        self._complaints = PeerWarnings()
        self.unanswered = len(self._seeds)  # names and addresses, at the last look

    async def run(self) -> None:
        """Look for pods every LOOK_SECONDS, until cancelled."""
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            for lookup in self._lookups.values():
                lookup.cancel()

    async def _run_rounds(self) -> None:
        while self._seeds:
            await self.look()
            await periodic.tick(LOOK_SECONDS)

    async def look(self) -> None:
        """Resolve the names, and greet every address whose pod is not linked."""
        await self._look_up_names()
        resolved = [self._resolved.get(seed, []) for seed in self._seeds]
        found = [address for each in resolved for address in each][:ADDRESSES_MAX]
        if (host := self._reported_host()) is not None:
            found += [Address(host, seed.port) for seed in self._seeds]
        unlinked = [each for each in dict.fromkeys(found) if not self._has_link_to(each)]
        self._later = ""
        if self._takes_latest and not self._hello.incarnation.name:
            answers = await asyncio.gather(*map(self._greet, unlinked))
            latest = Incarnation()
            for answer in filter(None, answers):
                if latest.yields_to(answer.incarnation):
                    latest = answer.incarnation
            self._hello.incarnation.take(latest.name)
            met = list(map(self._accept, unlinked, answers))
        else:
            met = await asyncio.gather(*map(self._meet, unlinked))
        self.unanswered = met.count(False) + resolved.count([])
        if self._problems is not None and self._later:
            self._problems.set(Cause.VOLUME_SUPERSEDED, self._later)
        elif self._problems is not None:
            self._problems.clear(Cause.VOLUME_SUPERSEDED)

    async def _look_up_names(self) -> None:
        """Wait long for a name's first answer, and briefly for a newer one."""
        begun = {
            seed: asyncio.create_task(self._look_up(seed))
            for seed in dict.fromkeys(self._seeds)
            if seed not in self._lookups
        }
        self._lookups |= begun
        if begun:
            await asyncio.wait(begun.values(), timeout=ANSWER_SECONDS_MAX)
        first = {seed: each for seed, each in self._lookups.items() if seed not in self._resolved}
        for seed in first:
            self._complaints.say(f"the name {seed.host}", "DNS has not answered yet")
        if first:
            await asyncio.wait(first.values(), timeout=FIRST_LOOKUP_SECONDS_MAX)
        for seed in first:
            self._resolved.setdefault(seed, [])

    async def _look_up(self, seed: Address) -> None:
        loop = asyncio.get_running_loop()
        try:
            entries = await loop.getaddrinfo(seed.host, seed.port, type=socket.SOCK_STREAM)
        except (OSError, ValueError) as error:  # ValueError: the name cannot be encoded.
            self._complaints.say(f"the name {seed.host}", str(error) or type(error).__name__)
            self._resolved[seed] = []
        else:
            self._complaints.well(f"the name {seed.host}")
            self._resolved[seed] = [Address(str(entry[4][0]), seed.port) for entry in entries]
        finally:
            del self._lookups[seed]

    def _has_link_to(self, address: Address) -> bool:
        met = self._met.get(address)
        return met is not None and self._is_linked(met)

    async def _meet(self, address: Address) -> bool:
        return self._accept(address, await self._greet(address))

    async def _greet(self, address: Address) -> Hello | None:
        """Return the HELLO of the pod at an address, if one answers."""
        name = host_and_port(address.host, address.port)
        try:
            found = await shake_hands(address, self._hello, self._tls())
            return None if self._only_serving and found.incarnation.is_provisional else found
        except ConnectionError as error:
            now = asyncio.get_running_loop().time()
            if self._one_listens and any(map(self._is_linked, self._met.values())):
                self._complaints.well(name)
            else:
                self._complaints.absent(name, str(error) or type(error).__name__, now)
        except (OSError, FrameRefused) as error:
            self._complaints.say(name, str(error) or type(error).__name__)
        return None

    def _accept(self, address: Address, found: Hello | None) -> bool:
        """Pass on a pod that has answered, unless it is of another pool. Return whether it was."""
        if found is None:
            return False
        name, own = host_and_port(address.host, address.port), self._hello.incarnation
        if own.excludes(found.incarnation):
            self._complaints.say(name, refusal := own.refusal(found.sender_id, found.incarnation))
            if own.yields_to(found.incarnation):
                self._note_later(found.incarnation, refusal)
            return False
        own.learn(found.incarnation)
        if own.name == found.incarnation.name:
            self._hello.excluded.learn(found.excluded)
        self._complaints.well(name)
        self._met[address] = found.sender_id
        self._joined(found, address)
        return True

    def _note_later(self, later: Incarnation, refusal: str) -> None:
        self.superseded.set()
        if birth.own_part(self._hello.incarnation.name) > birth.predecessor_of(later.name):
            self._later = refusal
        elif later.has_served:
            self.on_succeeded(later.name)


async def shake_hands(address: Address, hello: Hello, tls: ssl.SSLContext | None) -> Hello:
    """Return the HELLO of the process at an address. Raises OSError, FrameRefused."""
    assert hello.receiver_id is None
    loop = asyncio.get_running_loop()
    asking = _Probe(hello, loop.create_future())
    connection = FrameConnection(asking)
    try:
        async with asyncio.timeout(ANSWER_SECONDS_MAX):
            await loop.create_connection(lambda: connection, address.host, address.port, ssl=tls)
            return await asking.answer
    finally:
        asking.answer.cancel()
        connection.close()


class _Probe:
    """Owns a connection that only exchanges HELLOs."""

    def __init__(self, hello: Hello, answer: asyncio.Future[Hello]) -> None:
        self.answer = answer
        self._hello = hello

    def connected(self, connection: FrameConnection) -> None:
        connection.send(Kind.HELLO, encode_hello(self._hello))

    def frame_received(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        if self.answer.done():
            return
        if kind == Kind.REFUSED:
            self.answer.set_exception(FrameRefused(f"refused: {decode_refusal(payload)}"))
            return
        if kind != Kind.HELLO:
            raise FrameRefused("the first frame must be a HELLO")
        found = decode_hello(payload)
        if found.cluster_id != self._hello.cluster_id:
            reason = f"this is cluster {self._hello.cluster_id}, it is of {found.cluster_id}"
            self.answer.set_exception(FrameRefused(reason))
            return
        self.answer.set_result(found)

    def disconnected(self, connection: FrameConnection, reason: str) -> None:
        if not self.answer.done():
            self.answer.set_exception(ConnectionError(reason))
