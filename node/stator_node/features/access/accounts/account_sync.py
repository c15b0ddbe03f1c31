"""Brings the account from the supervisor to a gateway, every second and after each change.

    asked     {"version": of the snapshot that the gateway has, "uses": {KEY: Use}}
    answered  {} if that is the newest, else {"version": V, "changes": [[KIND, NAME, JSON or null]]}
              if the supervisor has them all, else the JSON of the `Account`

While no supervisor answers, the account comes from `replica_account.py`.

Invariants: one request is under way at a time, so an older snapshot never follows a newer; a
snapshot is as old as its question; whoever answers has made sure that it still leads.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final

import orjson

from stator_core.errors import ServiceUnavailable
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.actions import CHANGES
from stator_core.features.access.accounts.entities import entity_of
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.replica_account import ReplicaAccount
from stator_node.interfaces import ApiOperation, Caller, Clock
from stator_node.pending import Tasks, answer_to, wait_until_set

logger = logging.getLogger(__name__)

ROUND_SECONDS: Final = 1.0
AGAIN_SECONDS: Final = 0.1  # while nobody answers
ANSWER_SECONDS_MAX: Final = 3.0
FIRST_SECONDS_MAX: Final = 1.0

Ask = Callable[[OperationCode, bytes, float], Awaitable[Answer]]  # the last: seconds to wait


class AccountSync:
    def __init__(
        self,
        directory: AccountCache,
        ask: Ask,
        clock: Clock,
        number: str,
        replicas: ReplicaAccount | None = None,
        before_users: Callable[[], Awaitable[None]] | None = None,
    ) -> None:
        """Prepare to fetch the account whose 12 digits are `number`.

        If the first snapshot has keys or roles, it is used only after `before_users` has returned.
        That may raise ServiceUnavailable.
        """
        self._before_users = before_users
        self._replicas = replicas
        self._directory = directory
        self._ask = ask
        self._clock = clock
        self._nobody = Account(number)
        self._turn = asyncio.Lock()
        self._has_received = asyncio.Event()
        self._unreadable = ""
        self._tasks = Tasks()

    def do_without(self) -> None:
        """Use an empty account. A gateway without a supervisor knows only administrators."""
        self._directory.take(self._nobody, math.inf)
        self._has_received.set()

    async def run(self) -> None:
        while True:
            await asyncio.sleep(ROUND_SECONDS if await self.fetch() else AGAIN_SECONDS)
            self._directory.review()

    async def first(self) -> None:
        """Wait a moment for the first snapshot: a gateway starts without its supervisor too."""
        await wait_until_set(self._has_received, FIRST_SECONDS_MAX)

    def following(self, operations: Mapping[str, ApiOperation]) -> dict[str, ApiOperation]:
        """Wrap operations, so that this gateway has a change of the account before it answers."""

        async def change(name: str, body: dict[str, Any], caller: Caller) -> bytes:
            answer = await answer_to(operations[name](body, caller))
            await self.fetch()
            return answer

        def followed(name: str) -> ApiOperation:
            return lambda body, caller: self._tasks.start(change(name, body, caller))

        return {**operations, **{name: followed(name) for name in operations if name in CHANGES}}

    async def fetch(self) -> bool:
        """Ask once. Whether the directory has the newest now."""
        async with self._turn:
            directory, asked_at = self._directory, self._clock.monotonic()
            known, uses = directory.newest, dict(directory.uses)
            members = {
                "version": known.version if known else "",
                "uses": {key: tuple(use) for key, use in uses.items()},
            }
            answer = await self._ask(
                OperationCode.ACCOUNT, orjson.dumps(members), ANSWER_SECONDS_MAX
            )
            account = self._read(answer, known)
            if account is not None:
                directory.uses = dict(directory.uses.items() - uses.items())
            elif self._replicas is not None:
                account = await self._replicas.read(known)
            if account is None:
                return False
            if known is None and self._before_users and (account.keys or account.roles):
                try:
                    await self._before_users()
                except ServiceUnavailable:
                    return False
            directory.take(account, asked_at)
            self._has_received.set()
            return True

    def _read(self, answer: Answer, known: Account | None) -> Account | None:
        if answer.status is not Status.RESULT:
            return None
        try:
            members = orjson.loads(answer.body)
            if known is not None and "changes" in members:
                changes = [
                    (kind, name, None if each is None else entity_of(kind, name, each))
                    for kind, name, each in members["changes"]
                ]
                return known.changed(changes, members["version"])
            return Account.from_members(members) if members else known
        except (KeyError, TypeError, ValueError) as error:
            if self._unreadable != repr(error):
                self._unreadable = repr(error)
                logger.error("the supervisor's account cannot be read: %r", error)
            return None
