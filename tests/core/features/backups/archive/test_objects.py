"""Golden names and bytes of the archive."""

from __future__ import annotations

import pytest
from xxhash import xxh3_64_digest

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Timeline
from stator_core.model.formats.object_format import NotRestorable
from support.engine.scripted_links import music


def summed(name, content):
    return xxh3_64_digest(name.encode() + content) + content


def test_a_segment():
    name, covers = objects.segment_name("o/T", 1, 255), [Cover(0, 2**64, 255, 256, 3)]
    content = b'\1\0\0\0\x2a[["0","10000000000000000","ff","100","3"]]\0\0\0\1\0\0\0\2kvv'

    assert name == "data/o/T/changes/0000000000000001-00000000000000ff"
    assert objects.encode_segment(name, covers, [(b"k", b"vv")]) == summed(name, content)
    assert objects.numbers_in([name, name + "#1", "data/.DS_Store"]) == [(1, 255)]
    with pytest.raises(NotRestorable, match="another is damaged"):
        objects.read_segment("another", summed(name, content))
    with pytest.raises(NotRestorable, match="format version 2"):
        objects.read_segment(name, summed(name, b"\2" + content[1:]))


def test_a_base():
    name, slices = objects.base_name("o/T", 1, 2), [objects.Slice("s", b"\1", b"\2", 3, 4)]

    assert name == "data/o/T/bases/0000000000000001-0000000000000002"
    assert objects.encode_base(name, slices) == summed(name, b'\1\0\0\0\x15[["s","01","02",3,4]]')


def test_a_timeline_and_a_retained_point_are_read_under_their_names():
    timeline, point = (
        Timeline("o/T", music(), 5, 35),
        RetainedPoint("p", Moment("o/T", 7), 6, music(), {"a": 1}, 9),
    )

    assert objects.read_timeline("lines/o/T", objects.encode_timeline(timeline)) == timeline
    assert objects.read_retained_point("pins/o/p", objects.encode_retained_point(point)) == point
