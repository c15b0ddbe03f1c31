"""The evidence on which a table's data key is deleted from a data directory."""

from __future__ import annotations

from collections.abc import Set
from dataclasses import dataclass

from stator_core.evidence import Evidence


@dataclass(frozen=True, slots=True)
class KeyUnused(Evidence):
    number: int

    @property
    def reason(self) -> str:
        return "nothing needs them"


def keys_unused(before_sync: Set[int], after_sync: Set[int]) -> list[KeyUnused]:
    """Take the key sets that two searches of the store have found to encrypt nothing.

    Without the sync between them, a crash could bring back an entry whose key is gone.
    """
    return [KeyUnused(number) for number in sorted(before_sync & after_sync)]
