"""What the modules that create, copy and end replicas need of `ReplicaHost`, which imports them."""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from collections.abc import Callable
from typing import Protocol

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.tables.table import Table
from stator_node.engine.replicas.context import ReplicaContext
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage.log_store import ReplicaRecord
from stator_node.interfaces import StorageLocked


class Keys(Protocol):
    """What `encryption/key_manager.py` knows of the keys of an encrypted directory."""

    def refusal(self, table: Table) -> StorageLocked | None: ...

    def is_locked(self, identifier: int) -> bool: ...

    def note_deleted(self, identifier: int) -> None: ...

    def secret_for_peer(self, table: Table, identifier: int) -> str: ...

    def adopt_secret(self, identifier: int, secret: str) -> None: ...


class Host(ReplicaContext[HostedReplica]):
    """`replica_host.py` says what each abstract member does."""

    node_id: str
    keys: Keys | None  # None: the directory is not encrypted
    space: Space
    loop: asyncio.AbstractEventLoop
    partitions: dict[int, HostedReplica]
    # Whether a replica is the source of a restore. It is then stopped, and nothing changes it.
    is_source: Callable[[PartitionState | None], bool]

    @abstractmethod
    def adopt(self, partition_id: int, record: ReplicaRecord) -> HostedReplica: ...

    @abstractmethod
    def drop(self, partition_id: int) -> None: ...

    @abstractmethod
    def campaign(self, hosted: HostedReplica) -> None: ...

    @abstractmethod
    def served(self) -> float: ...

    @abstractmethod
    async def caught_up(self, partition_id: int, index: int) -> HostedReplica | None: ...

    @abstractmethod
    def guard[*Arguments, T](
        self, hosted: HostedReplica, work: Callable[[*Arguments], T], *arguments: *Arguments
    ) -> T | None: ...

    @abstractmethod
    def repair(
        self, hosted: HostedReplica, damage: Exception, *, at_once: bool = False
    ) -> None: ...

    @abstractmethod
    def rebuild(self, hosted: HostedReplica) -> None: ...

    @abstractmethod
    def keep_time(self, hosted: HostedReplica) -> None: ...

    @abstractmethod
    def process_now(self, hosted: HostedReplica) -> None: ...

    def is_locked(self, state: PartitionState | None) -> bool:
        """Return whether the encryption key of a partition's table has been missing since start."""
        keys = self.keys
        return bool(keys and state and keys.is_locked(state.descriptor.table_identifier))

    def secret_for_peer(self, state: PartitionState) -> str:
        """Return the secret that encrypts a partition's table here, for a new replica's node."""
        identifier = state.descriptor.table_identifier
        return "" if self.keys is None else self.keys.secret_for_peer(state.table, identifier)

    def adopt_secret(self, state: PartitionState, secret: str) -> None:
        """Take a peer's secret, before any of the partition is stored here. Raises ValueError."""
        if self.keys is not None and secret:
            self.keys.adopt_secret(state.descriptor.table_identifier, secret)
