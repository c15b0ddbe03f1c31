"""The bytes of stored minutes. DO NOT CHANGE the golden ones: make a version 2."""

import pytest

from stator_core.features.monitoring.cloudwatch import history_format
from stator_core.model.formats import item_format
from stator_core.model.formats.item_format import Damaged
from stator_core.model.samples import Point, series

LATENCY = series("SuccessfulRequestLatency", TableName="Music", Operation="GetItem")
NAME = b'["SuccessfulRequestLatency",[["Operation","GetItem"],["TableName","Music"]]]'
KEY = b"past/points/0007a120/" + NAME
ROW = bytes.fromhex("69fec7eafefdaf1101000000000000000000000000000047") + (
    b'{"version":1,"minutes":[[0,2,1.5,0.5,1],[59,3,0.333333,0.1,0.2,1,0,2]]}'
)


def test_a_row_has_its_golden_bytes():
    key = history_format.points_prefix(500_000) + history_format.name_of(LATENCY)
    first = history_format.appended(key, None, 0, Point(2, 1.5, 0.5, 1.0))

    assert key == KEY
    assert history_format.appended(key, first, 59, Point(3, 1 / 3, 0.1, 0.2, (1, 0, 2, 0))) == ROW
    assert history_format.minutes_of(KEY, ROW) == [
        (0, Point(2, 1.5, 0.5, 1)),
        (59, Point(3, 0.333333, 0.1, 0.2, (1, 0, 2))),
    ]
    assert history_format.series_of(NAME) == LATENCY


def test_the_size_of_an_hour_has_its_golden_bytes():
    key = history_format.size_key(500_000)
    stored = (
        bytes.fromhex("08905cc80739041101000000000000000000000000000017")
        + b'{"version":1,"bytes":7}'
    )

    assert (key, history_format.hour_of_size(key)) == (b"past/sizes/0007a120", 500_000)
    assert history_format.number_row(key, "bytes", 7) == stored
    assert history_format.number_of(key, stored, "bytes") == 7


def test_a_damaged_row_or_a_later_version_is_not_read():
    later = item_format.encode(KEY, b'{"version":2,"minutes":[],"bytes":1}', 0, 0)

    for stored in (ROW[:-3] + b"3]]", later):
        with pytest.raises(Damaged):
            history_format.minutes_of(KEY, stored)
        with pytest.raises(Damaged):
            history_format.number_of(KEY, stored, "bytes")
