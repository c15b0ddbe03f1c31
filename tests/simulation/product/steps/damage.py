"""Tells whether damage that `damage_item` has planted still waits for its repair."""

from stator_core.model.formats import item_format
from stator_node.interfaces import StorageFailed

COPIES = 3


def awaits_repair(damage, stores):
    """`damage` has keys with their wrong values. The store of a node that is down is None.

    A snapshot may copy a wrong item whose checksum is valid, and two such replicas outvote the
    third (`docs/reference/failures.md`). Nothing can notice that item once all copies have it.
    """
    if damage and None in stores:
        return True
    for key, wrong in damage:
        try:
            holders = sum(each.get(key) == wrong for each in stores)
        except StorageFailed:
            return True
        if holders and (holders < COPIES or not _has_valid_checksum(key, wrong)):
            return True
    return False


def _has_valid_checksum(key, stored):
    try:
        item_format.read(key, stored)
    except item_format.Damaged:
        return False
    return True
