"""gzip and deflate in both directions, and what inflating may cost."""

import gzip
import random
import tracemalloc
import zlib

import pytest

from stator_node.api.http.codings import (
    DEFLATE,
    GZIP,
    InflatedTooLarge,
    accepted_coding,
    compress,
    inflate,
)
from stator_node.api.http.limits import GZIP_MEMBERS_MAX

each_coding = pytest.mark.parametrize("coding, library", [(GZIP, gzip), (DEFLATE, zlib)])


@pytest.mark.parametrize(
    "header, coding",
    [
        (b"gzip", GZIP),
        (b"deflate", DEFLATE),
        (b"identity", None),
        (b"deflate, GZIP", GZIP),
        (b"deflate, gzip;q=0.5", DEFLATE),
        (b"identity, gzip;q=0.5", None),
        (b"identity, gzip", GZIP),
        (b"gzip;q=0, *", DEFLATE),
        (b"*;q=0", None),
        (b"br", None),
        (b"gzip;q=0, deflate", DEFLATE),
        (b"gzip;q=0", None),
        (b"gzip; q=0.000", None),
        (b"x-gzip-like", None),
        (b"*", GZIP),
        (b"", None),
        (None, None),
    ],
)
def test_a_coding_is_used_only_where_it_is_asked_for(header, coding):
    assert accepted_coding(header) == coding


@each_coding
def test_an_answer_is_readable_by_everybody_and_shorter(coding, library):
    body = b'{"Items":[' + b'{"a":{"S":"b"}},' * 1_000 + b"]}"

    assert library.decompress(compress(body, coding)) == body
    assert len(compress(body, coding)) < len(body) // 10


@each_coding
def test_inflating_returns_what_was_compressed_up_to_the_very_bound(coding, library):
    body = random.Random(1).randbytes(50_000)

    assert inflate(library.compress(body), coding, len(body)) == body
    with pytest.raises(InflatedTooLarge):
        inflate(library.compress(body), coding, len(body) - 1)


def test_members_are_joined_and_bounded_together():
    parts = [random.Random(1).randbytes(20_000), b"", b"end"]
    body = b"".join(map(gzip.compress, parts))

    assert inflate(body, GZIP, 20_003) == b"".join(parts)
    with pytest.raises(InflatedTooLarge):
        inflate(body, GZIP, 20_002)
    with pytest.raises(InflatedTooLarge):
        inflate(gzip.compress(b"") * (GZIP_MEMBERS_MAX + 1), GZIP, 1_000)


@each_coding
def test_a_bomb_is_stopped_at_the_bound(coding, library):
    bomb = library.compress(bytes(5_000_000))
    tracemalloc.start()
    try:
        with pytest.raises(InflatedTooLarge):
            inflate(bomb, coding, 1_000)
        assert tracemalloc.get_traced_memory()[1] < 1_000_000
    finally:
        tracemalloc.stop()


@each_coding
def test_what_is_not_whole_is_refused(coding, library):
    whole = library.compress(b"{}")
    for broken in (b"", b"{}", whole[:-1], whole + b"x", whole[:-1] + b"x"):
        with pytest.raises(ValueError):
            inflate(broken, coding, 1_000)


@pytest.mark.parametrize("name", [b"Identity ", b"", b"amz-1.0", b"UTF-8", b"application/json"])
def test_what_names_no_compression_is_passed_over(name):
    assert inflate(b"{}", name, 1_000) == b"{}"
    assert inflate(gzip.compress(b"{}"), name + b", gzip", 1_000) == b"{}"
