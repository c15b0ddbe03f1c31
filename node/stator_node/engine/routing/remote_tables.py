"""Forwards a gateway's table operations to the supervisor, which `transport/seeds.py` finds.

Each operation is one request to `supervisor/requests.py`. While the supervisor is unavailable,
the gateway answers reads itself (`own_reads.py`), and changes wait a few seconds for it.
Invariant: a change with an unknown outcome is not sent again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

import orjson

from stator_core.errors import InternalServerError, ServiceUnavailable
from stator_core.services import IAM
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import refused_error
from stator_node.engine.routing.change_queue import ChangeQueue
from stator_node.engine.tables.describing import READS
from stator_node.engine.tables.lifecycle import OPERATIONS, SETTLING_SECONDS_AFTER
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Address, Answer, Links
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, Tasks

REQUEST_SECONDS_MAX = 8.0
READ_SECONDS_MAX = 2.0  # after that, the gateway answers a read itself
# Enough to find a listening supervisor: one round of `seeds.py` and a link's longest pause.
COMING_SECONDS_MAX = 4.0
AGAIN_SECONDS = 0.1
AWAY_STATUSES = (Status.UNAVAILABLE, Status.UNKNOWN)
AWAY = "Tables cannot be changed or described at this moment: their supervisor is unavailable."
IAM_AWAY = "IAM cannot be answered at this moment: the supervisor is unavailable."
UNKNOWN_OUTCOME = "The request may or may not have taken effect: the supervisor did not answer."


class RemoteTables:
    """The table operations by name, each a call to the supervisor."""

    def __init__(
        self,
        links: Links,
        look: Callable[[], Awaitable[None]],
        own_read: Callable[[str, dict[str, Any], Caller], Awaitable[bytes | None]],
        epoch: Callable[[], int] = lambda: 0,
    ) -> None:
        """`look` refreshes this gateway's view, and `own_read` is `OwnReads.answer`.

        `epoch` gives the latest epoch that the pods know. A supervisor of an earlier one is not
        asked.
        """
        self._known_epoch = epoch
        self._epoch = 0  # of `_supervisor`
        self._links = links
        self._look = look
        self._own_read = own_read
        self._supervisor: str | None = None
        self._tasks = Tasks()
        self._queue = ChangeQueue()

    def joined(self, hello: Hello, address: Address) -> None:
        """Switch to a supervisor that claims to lead, unless its epoch is out of date."""
        if hello.epoch < (self._epoch if self.has_supervisor() else self._known_epoch()):
            return
        self._epoch = hello.epoch
        if self._supervisor is not None and self._supervisor != hello.sender_id:
            self._links.disconnect(self._supervisor)
        self._supervisor = hello.sender_id
        self._links.connect(hello.sender_id, address)

    def has_supervisor(self) -> bool:
        is_current = self._epoch >= self._known_epoch()
        return self._supervisor is not None and is_current and self._links.is_up(self._supervisor)

    def operations(self, of_features: Iterable[str] = ()) -> dict[str, ApiOperation]:
        """Return the operations by DynamoDB's names."""
        names = (*OPERATIONS, *of_features)
        return {name: self.operation(name) for name in names}

    def operation(self, name: str) -> Callable[[dict[str, Any], Caller], Pending[bytes]]:
        return lambda body, caller: self._tasks.start(self.answer(name, body, caller))

    async def answer(self, name: str, body: dict[str, Any], caller: Caller) -> bytes:
        arrived_at = asyncio.get_running_loop().time()
        async with self._queue.slot(name):
            deadline = self._queue.waiting_since(arrived_at) + COMING_SECONDS_MAX
            return await self._answer(name, body, caller, deadline)

    async def _answer(
        self, name: str, body: dict[str, Any], caller: Caller, deadline: float
    ) -> bytes:
        loop = asyncio.get_running_loop()
        while True:
            answer = await self._asked(name, body, caller)
            is_late = loop.time() >= deadline + 2 * self._links.grace_seconds
            if answer.status in AWAY_STATUSES and name in READS:
                if (own := await self._own_read(name, body, caller)) is not None:
                    return own
            elif answer.status is not Status.UNAVAILABLE:
                break
            if is_late:
                raise ServiceUnavailable(IAM_AWAY if name.startswith(f"{IAM}:") else AWAY)
            await asyncio.sleep(AGAIN_SECONDS)
        if answer.status is Status.REFUSED:
            raise refused_error(answer.body)
        if answer.status is not Status.RESULT:
            raise InternalServerError(UNKNOWN_OUTCOME)
        self._queue.note_answer(name)
        if name == "DescribeTable":
            # A client that sees ACTIVE writes at once: this gateway must know the table by then.
            await self._look()
        return answer.body

    async def ask(self, code: OperationCode, asked: bytes, seconds: float) -> Answer:
        """Send one request to the current supervisor. The answer is UNAVAILABLE without one."""
        if self._supervisor is None or self._epoch < self._known_epoch():
            return Answer(Status.UNAVAILABLE, b"")
        return await self._links.request(self._supervisor, 0, code, 0, asked, seconds)

    async def _asked(self, name: str, body: dict[str, Any], caller: Caller) -> Answer:
        asked = orjson.dumps(
            {
                "operation": name,
                "body": body,
                "caller": [caller.access_key, caller.account, caller.region, caller.endpoint],
                "absent_tables": caller.absent_tables,
            }
        )
        seconds = READ_SECONDS_MAX if name in READS else REQUEST_SECONDS_MAX
        seconds += self._links.grace_seconds  # The supervisor gives its store twice the grace.
        if name == "DescribeTable":
            seconds += SETTLING_SECONDS_AFTER  # The supervisor may wait for the next state.
        return await self.ask(OperationCode.TABLE_OPERATION, asked, seconds)
