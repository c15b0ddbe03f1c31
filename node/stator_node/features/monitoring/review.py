"""Makes the `Review` of StatorDescribePool: what `stator status` shows besides the present state.

Invariant: it asks no other process, so a silent gateway or node does not delay it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

import orjson

from stator_core.features.monitoring.safeguards import Safeguard, lacking_in_storage
from stator_core.json_types import Members
from stator_node.engine.object_store.settings import beside
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import Pending, Tasks, answer_to

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole


class Review:
    """`describe` answers the rest of the operation, and checks its request."""

    def __init__(
        self, role: ControlRole, describe: ApiOperation, gateways_lack: Callable[[], Iterable[str]]
    ) -> None:
        self._role = role
        self._describe = describe
        self._gateways_lack = gateways_lack
        self._tasks = Tasks()

    def describe_pool(self, body: Members, caller: Caller) -> bytes | Pending[bytes]:
        described = self._describe(body, caller)
        return self._tasks.start(self._added_to(described)) if body.get("Review") else described

    async def _added_to(self, described: bytes | Pending[bytes]) -> bytes:
        pool = orjson.loads(await answer_to(described))
        return orjson.dumps(pool | {"Review": {"Lacks": self._lacks()}})

    def _lacks(self) -> list[Safeguard]:
        role, settings = self._role, self._role.settings
        beside_data = beside(settings.folder).archive  # It is lost with the data.
        of_storage = lacking_in_storage(
            [(node.zone, node.pod or node.node_id) for node in role.view.nodes.values()],
            has_archive=settings.store is not None and settings.store.archive != beside_data,
            encrypts=role.life.keys.encrypts,
        )
        lacking = {*of_storage, *self._gateways_lack()}
        return [safeguard for safeguard in Safeguard if safeguard in lacking]
