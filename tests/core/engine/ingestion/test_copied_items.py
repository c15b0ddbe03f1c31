"""Items of another Region keep their versions, and damaged ones make no file."""

import pytest
import zstandard

from stator_core.engine.ingestion import copied_items, sorted_runs
from stator_core.model.formats import item_format
from stator_core.model.formats.object_format import NotRestorable

THERE, HERE = b"\0\0\0\7key", b"\0\0\0\2key"
ITEM = item_format.encode(THERE, b"{}", 5, 1234, 9)
GOLDEN = bytes.fromhex(
    "28b52ffd203ad1010068fd4811d9a195ca01000000046e756c6c000000070000001a000000076b65"
    "791caf571222379935010000000000000004d20009000000057b7d"
)


def entries(packed, start=HERE):
    piece = sorted_runs.Piece(start, b"\0\0\0\3", (), copied_items.NAME, packed)
    return [each for some in sorted_runs.entries_of(piece, 99, 10) for each in some]


def test_an_item_keeps_its_version_under_its_new_key():
    assert entries(GOLDEN) == [(HERE, item_format.encode(HERE, b"{}", 5, 1234, 9))]
    assert zstandard.decompress(copied_items.pack([(THERE, ITEM)])) == zstandard.decompress(GOLDEN)


def test_keys_outside_the_piece_are_left_out():
    assert entries(GOLDEN, HERE + b"\0") == []


@pytest.mark.parametrize(
    "packed",
    [
        b"rubbish",
        GOLDEN[:-1] + b"]",
        copied_items.pack([(THERE, ITEM[:-1] + b"]")]),
        copied_items.pack(
            [(THERE, item_format.encode(THERE, bytes(copied_items.UNPACKED_BYTES_MAX), 5, 1))]
        ),
    ],
    ids=["no zstd", "a flipped byte", "a damaged item", "too large"],
)
def test_rubbish_makes_no_file(packed):
    with pytest.raises(NotRestorable):
        entries(packed)
