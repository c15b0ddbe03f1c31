"""The bytes of a bundle, and the segment that its parts make."""

import pytest

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import bundles
from stator_core.features.backups.archive.bundles import Bundle, Part
from stator_core.model.formats.change_format import change_key
from stator_core.model.formats.object_format import NotRestorable

NAME = bundles.bundle_name("ab", 10, 2)
GOLDEN = (
    b'\xa2>F\x8a\x9e\\\xd0\xec\x01\x00\x00\x00\xc7{"run":'
    b'"ff","has_changes":true,"parts":[["ab/cd","0","1000000000000'
    b'0000","5","9","8","3","5","2"],["ab/ef","0","8","1","9","9",'
    b'"0","0","0"],["ab/cd","0","10000000000000000","7","c","b","3'
    b'","5","1"]]}\x00\x00\x00\x10\x00\x00\x00\x01'
    b"\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00\x06v\x00\x00\x00"
    b"\x10\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00"
    b"\x07v\x00\x00\x00\x10\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00"
    b"\x00\x00\x00\x00\x00\x0bv"
)


def part(after, until, *stamps):
    records = tuple((change_key(3, each), b"v") for each in stamps)
    return Part("ab/cd", Cover(0, 2**64, after, until, until - 1), 3, 5, records)


BUNDLE = Bundle(255, True, [part(5, 9, 6, 7), Part("ab/ef", Cover(0, 8, 1, 9, 9)), part(7, 12, 11)])


def test_golden_bytes():
    assert NAME == "bundles/ab/000000000000000a-0000000000000002"
    assert bundles.encode_bundle(NAME, BUNDLE) == GOLDEN
    assert bundles.read_bundle(NAME, GOLDEN) == BUNDLE


def test_no_damage_passes():
    for end in range(len(GOLDEN)):
        with pytest.raises(NotRestorable, match=NAME):
            bundles.read_bundle(NAME, GOLDEN[:end])


def test_parts_make_a_segment_without_doubles_up_to_their_first_gap():
    parts = [part(7, 12, 11), part(5, 9, 6, 7), part(5, 10, 6, 7), part(13, 20, 14)]

    assert bundles.joined(parts, 5) == (part(5, 12).cover, list(part(5, 12, 6, 7, 11).records))
    assert bundles.joined(parts, 6) == (part(6, 12).cover, list(part(6, 12, 7, 11).records))
    assert bundles.joined(parts, 12) is bundles.joined(parts, 4) is None
