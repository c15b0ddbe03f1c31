"""The storage role: one node of a cluster, with the replicas that it holds."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from stator_node.engine.object_store.bucket import Store
from stator_node.engine.storage_node.node import Node
from stator_node.roles.role import Role
from stator_node.roles.settings import RegionSettings


class StorageRole(Role):
    """Features register their log entries and requests with `node`, before it starts.

    Work that must end before the node's replicas do goes into `node.background`.
    """

    def __init__(
        self,
        node: Node,
        objects: Store | None = None,
        regions: RegionSettings | None = None,
        folder: Path | None = None,
    ) -> None:
        super().__init__(node.host.problems)
        self.node = node
        self.on_succeeded: Callable[[str], None] = lambda _: None  # See `Seeds.on_succeeded`.
        # The recovery that has sealed the whole volume, if any, and whether it is accepted.
        self.volume_seal: Callable[[], tuple[str, bool]] = lambda: ("", False)
        self.objects = objects
        self.folder = folder
        self.regions = regions
