"""Encodes the stored minutes of a series. Tests pin version 1, so a change needs a version 2.

    past/points/HOUR/SERIES   {"version":1,"minutes":[[minute,number,total,least,most,buckets…]…]}
    past/series/SERIES        {"version":1,"hour":the hour in which it last began a row}
    past/sizes/HOUR           {"version":1,"bytes":of the hour's rows}

Each is in the item format. HOUR counts from the epoch, in eight hexadecimal digits. SERIES is
`[metric,[[name,value]…]]`. An hour's rows lie together, so one deletion removes them. A row grows
by appending; a minute that it has twice counts as the sum of both.
"""

from __future__ import annotations

from typing import Any, Final

import orjson

from stator_core.model.formats import item_format
from stator_core.model.samples import Point, Series

VERSION: Final = 1
SERIES: Final = b"past/series/"
SIZES: Final = b"past/sizes/"
DECIMALS: Final = 6
_ROW_HEAD: Final = b'{"version":%d,"minutes":[' % VERSION
_ROW_TAIL: Final = b"]}"
_HOUR_DIGITS: Final = 8


def name_of(series: Series) -> bytes:
    return orjson.dumps((series.metric, series.dimensions))


def series_of(name: bytes) -> Series:
    metric, dimensions = orjson.loads(name)
    return Series(metric, tuple(map(tuple, dimensions)))


def metric_prefix(metric: str) -> bytes:
    """Return the prefix that the names of all series of a metric share."""
    return b"[%b," % orjson.dumps(metric)


def points_prefix(hour: int) -> bytes:
    return b"past/points/%08x/" % hour


def size_key(hour: int) -> bytes:
    return b"%b%08x" % (SIZES, hour)


def hour_of_size(key: bytes) -> int:
    return int(key[-_HOUR_DIGITS:], 16)


def appended(key: bytes, stored: bytes | None, minute: int, point: Point) -> bytes:
    """Return the row with one more minute (0 to 59) of its hour. Raises item_format.Damaged."""
    buckets = list(point.buckets)
    while buckets and not buckets[-1]:
        buckets.pop()
    figures = map(_short, (point.total, point.least, point.most))
    entry = orjson.dumps([minute, point.number, *figures, *buckets])
    before = _ROW_HEAD if stored is None else _row(key, stored)[: -len(_ROW_TAIL)] + b","
    return _sealed(key, before + entry + _ROW_TAIL)


def minutes_of(key: bytes, stored: bytes) -> list[tuple[int, Point]]:
    """Return a row's minutes in the order of their appending. Raises item_format.Damaged."""
    return [
        (each[0], Point(each[1], each[2], each[3], each[4], tuple(each[5:])))
        for each in orjson.loads(_row(key, stored))["minutes"]
    ]


def number_row(key: bytes, member: str, number: int) -> bytes:
    return _sealed(key, orjson.dumps({"version": VERSION, member: number}))


def number_of(key: bytes, stored: bytes, member: str) -> int:
    """Read the number that `number_row` has stored. Raises item_format.Damaged."""
    members: dict[str, Any] = orjson.loads(item_format.payload_of(key, stored))
    if members["version"] != VERSION:
        raise item_format.Damaged(key, f"not of version {VERSION}")
    return int(members[member])


def _row(key: bytes, stored: bytes) -> bytes:
    payload = item_format.payload_of(key, stored)
    if not payload.startswith(_ROW_HEAD):
        raise item_format.Damaged(key, f"not of version {VERSION}")
    return payload


def _sealed(key: bytes, payload: bytes) -> bytes:
    return item_format.encode(key, payload, len(payload), 0)


def _short(figure: float) -> float:
    rounded = round(float(figure), DECIMALS)
    return int(rounded) if rounded.is_integer() and abs(rounded) < 2**53 else rounded
