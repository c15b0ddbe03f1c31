"""Calls a target by its protocol. The first call loads aiohttp: who has no trigger pays nothing."""

from __future__ import annotations

import asyncio
import logging
import time
import traceback
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Definition, Settings, Target
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import Store
from stator_node.features.triggers.delivery.context import Confirm
from stator_node.features.triggers.targets import cloudevents, invoke, kinesis, protocols, s3
from stator_node.features.triggers.targets.credentials import without_secrets
from stator_node.features.triggers.targets.posts import ARN_HEADER, Answer, NoAnswer, Post

if TYPE_CHECKING:
    from stator_node.features.triggers.targets.connections import Connections

logger = logging.getLogger(__name__)

# Those of functions, by `Target.protocol`. Each may raise NoAnswer while no record is delivered.
PROTOCOLS: Final[dict[str, Callable[[Post, Target, Settings, Event], Awaitable[Outcome]]]] = {
    "invoke": invoke.send,
    "cloudevents": cloudevents.send,
}


class TargetCalls:
    """Calls targets by their protocols. Its `call` is a `Call`, and its `post` a `Post`."""

    def __init__(self, objects: Store | None = None, now: Callable[[], float] = time.time) -> None:
        """`now` dates a bucket's objects, so in a cluster it must give the agreed time."""
        self._objects = objects
        self._now = now
        self._connections: Connections | None = None
        self._modules: dict[str, protocols.ProtocolModule] = {}
        self._is_closed = False

    async def call(
        self, definition: Definition, event: Event, confirm: Confirm | None = None
    ) -> Outcome:
        target = definition.target
        post: Post = partial(self.post, confirm=confirm)
        assert target is not None
        try:
            if target.protocol == "s3":  # It makes no request of its own, but asks the store.
                return await s3.upload(self._objects, target, event, confirm, self._now())
            outcome = await self._send(post, definition, target, event)
        except NoAnswer as error:
            outcome = error.failure()
        except NotLeading:
            raise
        except Exception as error:  # noqa: BLE001  # It would end the deliverer.
            # Without the error's own text, which may quote a credential or an item.
            kind, where = type(error).__name__, "".join(traceback.format_tb(error.__traceback__))
            logger.error("the call of %s has raised %s\n%s", definition.function, kind, where)
            return outcomes.failed(f"The call has failed unexpectedly ({kind})")
        return without_secrets(outcome, target)

    async def _send(
        self, post: Post, definition: Definition, target: Target, event: Event
    ) -> Outcome:
        name = target.protocol
        if name in PROTOCOLS:
            if definition.function_arn:
                post = partial(_with_arn, post, definition.function_arn)
            return await PROTOCOLS[name](post, target, definition.settings, event)
        if name == "kinesis":
            return await kinesis.send(post, definition, event)
        if name not in protocols.BY_SCHEME.values():  # Only a newer version has it.
            return outcomes.failed(f"This node's release has no protocol {name}", is_away=True)
        if name not in self._modules:
            self._modules[name] = await asyncio.to_thread(protocols.module_of, name)
        return await self._modules[name].send(post, definition, event)

    async def post(
        self,
        target: Target,
        body: bytes,
        headers: Mapping[str, str],
        confirm: Confirm | None = None,
        method: str = "POST",
    ) -> Answer:
        if self._connections is None:
            connections = await asyncio.to_thread(_load)  # Raft's heartbeats go on meanwhile.
            if not self._is_closed:
                self._connections = self._connections or connections()
        if self._connections is None:
            raise NoAnswer("The process is stopping", is_away=True)
        return await self._connections.post(target, body, headers, confirm, method)

    async def close(self) -> None:
        connections, self._connections, self._is_closed = self._connections, None, True
        if connections is not None:
            await connections.close()


async def _with_arn(
    post: Post, arn: str, target: Target, body: bytes, headers: Mapping[str, str]
) -> Answer:
    return await post(target, body, {**headers, ARN_HEADER: arn})


def _load() -> type[Connections]:
    from stator_node.features.triggers.targets.connections import Connections

    return Connections
