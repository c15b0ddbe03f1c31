"""What a recovery has taken back in time, as each kind of record is told before any work begins."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

NOTE_CHARACTERS_MAX: Final = 1_000


class Notes(dict[str, str]):
    """What a person should look at, by the name of a table or of the control store."""

    def add(self, name: str, text: str) -> None:
        if text not in (before := self.get(name, "")):
            self[name] = (f"{before}; {text}" if before else text)[:NOTE_CHARACTERS_MAX]

    def merge(self, other: dict[str, str]) -> None:
        for name, texts in sorted(other.items()):
            for text in texts.split("; "):
                self.add(name, text)


@dataclass(frozen=True)
class Rewind:
    """The sets hold names of tables. The catalog is already corrected.

    - `epoch` is that of the recovery, and tells it from any other.
    - `includes_records`: the control store has gone back, so any record may be old or missing.
    - `lost_writes`: their items have gone back. `lost_entries`: those of an index have.
    - `unconfirmed`: the catalog and all their partitions have gone back, so any setting may be old.
    - `protected`: they are being filled, and had deletion protection before the recovery.
    """

    epoch: int = 0
    includes_records: bool = False
    lost_writes: frozenset[str] = frozenset()
    lost_entries: frozenset[str] = frozenset()
    unconfirmed: frozenset[str] = frozenset()
    protected: frozenset[str] = frozenset()
    notes: Notes = field(default_factory=Notes)

    def concerns(self, name: str) -> bool:
        """Return whether a table's records and its partitions may be of different times."""
        return self.includes_records or name in self.lost_writes or name in self.lost_entries

    def note(self, name: str, text: str) -> None:
        self.notes.add(name, text)
