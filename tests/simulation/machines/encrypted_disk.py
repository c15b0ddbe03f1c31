"""A simulated disk under the product's encrypted store: everybody else sees plain bytes.

Each write and sync is one of the disk below, and its keys are drawn apart from the world's chance.
So a seed is the same run with and without it.
"""

from __future__ import annotations

from typing import Any

from simulation.machines.disk import SimulatedDisk
from stator_node.interfaces import Family
from support.encrypted_stores import Encryption

OF_THE_STORE = frozenset(("get", "get_from", "cursor", "write", "offer", "delete_range"))


def is_sealed(seed: int, number: int) -> bool:
    """Two nodes in three, of one seed in five: so sealed and plain replicas meet."""
    return seed % 5 == 3 and number % 3 != 2


def seal_name(seed: int, node: str) -> str:
    """In half of those seeds the nodes share their secrets, and so pass files on unopened."""
    return "shared" if seed % 10 == 8 else node


class EncryptedDisk:
    def __init__(self, below: SimulatedDisk, sealing: Encryption) -> None:
        vars(self).update(below=below, sealing=sealing, store=sealing(below))

    def __getattr__(self, name: str) -> Any:
        return getattr(self.store if name in OF_THE_STORE else self.below, name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name in OF_THE_STORE:  # Somebody listens in, and hears plain bytes.
            vars(self)[name] = value
        else:
            setattr(self.below, name, value)

    def successor(self) -> EncryptedDisk:
        return EncryptedDisk(self.below.successor(), self.sealing)

    def content(self, family: Family) -> list[tuple[bytes, bytes]]:
        return [*self.store.cursor(family, b"", b"\xff" * 8)]
