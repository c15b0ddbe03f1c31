"""The protocols that have a URL's scheme of their own, each in a module.

A module is imported when a target of it is bound or called, so a server without one pays nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from typing import Final, Protocol, cast

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import MESSAGE_PROTOCOLS, Definition, Target
from stator_node.features.triggers.targets.posts import Post

BY_SCHEME: Final = {
    "opensearch+http": "opensearch",
    "opensearch+https": "opensearch",
    "s3": "s3",
    "sns+http": "sns",
    "sns+https": "sns",
    "sqs+http": "sqs",
    "sqs+https": "sqs",
}


class ProtocolModule(Protocol):
    def target_of(self, url: str, secrets: Mapping[str, str]) -> Target:
        """Return the target of a URL. Raises ValueError, whose text shows no secret.

        The URL has its scheme, and no user, password, `credentials` or `ca`. Of `secrets`, by the
        names in `credentials.py`, it puts those that it needs into the target's `headers`.
        """

    async def send(self, post: Post, definition: Definition, event: Event) -> Outcome:
        """Send an event.

        It may raise NoAnswer as long as no record is delivered. `s3.py` has `upload` instead.
        """


def protocol_of(url: str) -> str | None:
    scheme, mark, _ = url.partition("://")
    return BY_SCHEME.get(scheme.lower()) if mark else None


def module_of(protocol: str) -> ProtocolModule:
    """Return a protocol's module. The first call for each blocks while it is imported."""
    name = "queues" if protocol in MESSAGE_PROTOCOLS else protocol
    return cast(ProtocolModule, import_module(f"{__package__}.{name}"))
