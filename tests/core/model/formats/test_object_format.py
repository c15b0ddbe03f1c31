"""No damaged or misplaced object of the archive is read. test_objects.py has the golden bytes."""

import pytest

from stator_core.model.formats import object_format
from stator_core.model.formats.object_format import NotRestorable, encode, pack, read

ENTRIES = [(b"a", b"one"), (b"b", b""), (b"", b"three")]
STORED = encode("name", {"n": 1}, ENTRIES[:1], [pack(ENTRIES[1:])])


def test_entries_come_back_in_order_also_if_empty_or_packed_beforehand():
    head, entries = read("name", STORED)

    assert (head, list(entries)) == ({"n": 1}, ENTRIES)


def test_every_cut_and_every_changed_byte_is_noticed():
    for at in range(len(STORED)):
        for damaged in (STORED[:at], STORED[:at] + bytes([STORED[at] ^ 1]) + STORED[at + 1 :]):
            with pytest.raises(NotRestorable, match="name is damaged"):
                read("name", damaged)


def test_a_later_version_is_refused(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(object_format, "VERSION", 2)
        later = encode("name", {})

    with pytest.raises(NotRestorable, match="format version 2"):
        read("name", later)
