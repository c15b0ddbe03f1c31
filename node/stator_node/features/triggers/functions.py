"""The functions: names that are bound to targets, by flags or by `Trigger` objects.

    function/NAME   a record of the control store, version 1: the target, its headers sealed

No request of a client binds one, so nobody else chooses where requests go.
"""

from __future__ import annotations

import base64
import logging
from collections.abc import Callable, Iterator, Mapping
from typing import Final

import orjson

from stator_core.features.triggers.s3 import destination_of
from stator_core.features.triggers.trigger import MESSAGE_PROTOCOLS, Target
from stator_core.records import from_json, to_json
from stator_node.engine.storage.pool_key import PoolKeyRefused
from stator_node.engine.storage.records import Record, Records
from stator_node.features.triggers.targets.queues import address_of
from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

KIND: Final = "function"


class Functions(Mapping[str, Target]):
    """The targets by function name.

    `of_flags` lasts as long as the process, and takes precedence. `on_changed` is called after a
    change.
    """

    def __init__(self, role: ControlRole) -> None:
        self.of_flags: dict[str, Target] = {}
        self.on_changed: Callable[[], None] = lambda: None
        self._records = Records(role.store, KIND, role.life.storage_failed)
        self._pool_key = role.pool_key
        self._stored: dict[str, Target] = {}
        for name, record in self._records.items():
            if (target := self._opened(name, record)) is not None:
                self._stored[name] = target

    def __getitem__(self, name: str) -> Target:
        return self.of_flags.get(name) or self._stored[name]

    def __iter__(self) -> Iterator[str]:
        return iter(sorted({*self.of_flags, *self._stored}))

    def __len__(self) -> int:
        return len({*self.of_flags, *self._stored})

    def bound_to(self, arn: str) -> str | None:
        """Return the function that a flag has bound to the queue or topic with exactly this ARN."""
        for name, target in self.of_flags.items():
            if target.protocol in MESSAGE_PROTOCOLS and arn_of(target) == arn:
                return name
        return None

    def bind(self, name: str, target: Target | None) -> None:
        """Bind a name to a target durably, or unbind it with None. Raises StorageFailed."""
        if target is None:
            self._records.save({name: None} if name in self._records else {})
            self._stored.pop(name, None)
        elif target != self._stored.get(name) or not self._is_newest(name):
            sealed = self._pool_key.seal(_purpose(name), orjson.dumps(target.headers))
            record = to_json(target) | {"headers": base64.b64encode(sealed).decode()}
            self._records.save({name: record})
            self._stored[name] = target
        self.on_changed()

    def _is_newest(self, name: str) -> bool:
        return self._pool_key.is_newest(base64.b64decode(self._records[name]["headers"]))

    def _opened(self, name: str, record: Record) -> Target | None:
        try:
            headers = self._pool_key.open(_purpose(name), base64.b64decode(record["headers"]))
        except PoolKeyRefused as error:
            logger.error("the function %s waits to be bound again: %s", name, error)
            return None
        if headers is None:
            return None
        return from_json(Target, record | {"headers": orjson.loads(headers)})


def arn_of(target: Target) -> str | None:
    """Return the ARN of a queue, a topic or a bucket's objects, or else None.

    An index's ARN has an account and a domain, and its URL tells neither.
    """
    if target.protocol in MESSAGE_PROTOCOLS:
        return address_of(target).arn
    if target.protocol == "s3":
        to = destination_of(target.url)
        return f"arn:aws:s3:::{to.bucket}/{to.prefix}*"
    return None


def on_failure_name(owner: str) -> str:
    """Return the name under which a `Trigger` object's OnFailure destination is bound."""
    return f"{owner}/on-failure"


def _purpose(name: str) -> bytes:
    return f"{KIND}/{name}".encode()
