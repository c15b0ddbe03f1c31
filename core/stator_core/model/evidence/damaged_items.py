"""The evidence on which the survivor of a quorum recovery gives up a damaged item."""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.evidence import Evidence
from stator_core.model.formats import item_format


@dataclass(frozen=True, slots=True)
class LastCopyUnreadable(Evidence):
    key: bytes

    @property
    def reason(self) -> str:
        return "its checksum does not match, and a quorum recovery has left no other copy"


def is_unreadable(key: bytes, stored: bytes) -> bool:
    """Return whether an item's checksum fails.

    Only that counts, because a newer version of Stator may be able to read an unknown format.
    """
    try:
        item_format.check_all("items", [(key, stored)])
    except item_format.Damaged:
        return True
    return False


def last_copy_unreadable(
    key: bytes, stored: bytes | None, *, is_last_copy: bool
) -> LastCopyUnreadable | None:
    """Return the evidence if this is the last copy, and it is unreadable.

    `stored` is what a writer sees now, because a client may have replaced the item since a search.
    """
    is_lost = is_last_copy and stored is not None and is_unreadable(key, stored)
    return LastCopyUnreadable(key) if is_lost else None
