"""What the server of DAX's protocol needs of its gateway."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from stator_core.features.cache.entries import Entry
from stator_core.features.cache.rules import CacheNode
from stator_node.api.access_keys import AccessKeys
from stator_node.features.cache.counters import Counters
from stator_node.interfaces import Caller
from stator_node.roles.gateway import GatewayRole


@dataclass(frozen=True, slots=True)
class DaxContext:
    """Requests go to `role.front`, by a caller whose origin has `cache="dax"`."""

    role: GatewayRole
    keys: AccessKeys
    # For DAX's own methods. Raises AccessDeniedException where no `dax:` action is allowed.
    admit: Callable[[Caller], None]
    roster: Callable[[], Sequence[CacheNode]]  # this node first
    keep_encoded: Callable[[Entry, bytes], None]
    counters: Counters
