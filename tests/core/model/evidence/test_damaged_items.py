"""Only a wrong checksum in the last copy is a reason to give an item up."""

from xxhash import xxh3_64_digest

from stator_core.model.evidence.damaged_items import last_copy_unreadable
from stator_core.model.formats import item_format

KEY = b"key"
SOUND = item_format.encode(KEY, b"{}", 5, 1)


def test_a_wrong_checksum_counts_only_in_the_last_copy():
    assert last_copy_unreadable(KEY, SOUND + b" ", is_last_copy=True).key == KEY
    assert not last_copy_unreadable(KEY, SOUND + b" ", is_last_copy=False)


def test_an_item_that_is_sound_absent_or_of_a_later_version_stays():
    later = b"\x02" + SOUND[9:]
    for stored in (SOUND, None, xxh3_64_digest(KEY + later) + later):
        assert not last_copy_unreadable(KEY, stored, is_last_copy=True)
