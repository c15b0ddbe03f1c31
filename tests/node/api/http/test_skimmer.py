"""Only one whole request of the usual form is skimmed, and it is found as the parser finds it."""

from __future__ import annotations

import pytest

from stator_node.api.http.skimmer import Skimmer
from support.api.http_wire import received, request

USUAL = request("PutItem", b'{"TableName":"Music"}')
FOUND = b"DynamoDB_20120810.PutItem", b'{"TableName":"Music"}'


def with_header(line: bytes) -> bytes:
    return USUAL.replace(b"\r\n", b"\r\n" + line + b"\r\n", 1)


@pytest.mark.parametrize("name", [b"X-Amz-Target", b"x-amz-target"])
def test_target_and_body_are_those_that_the_parser_finds(name: bytes) -> None:
    start = USUAL.lower().index(name.lower() + b":")
    wire = USUAL[:start] + name + USUAL[start + len(name) :]
    _, _, headers, body = received(wire)

    assert Skimmer().skim(wire) == (headers[b"x-amz-target"], body) == FOUND


def test_no_part_of_a_request_is_skimmed_nor_one_with_a_part_of_the_next() -> None:
    skimmer = Skimmer()
    for length in range(1, len(USUAL)):
        assert skimmer.skim(USUAL[:length]) is None
        assert skimmer.skim(USUAL + USUAL[:length]) is None
        assert skimmer.skim(USUAL) == FOUND


@pytest.mark.parametrize(
    "wire",
    [
        USUAL + USUAL,
        USUAL + b"\0",
        USUAL.replace(b"POST", b"HEAD", 1),
        USUAL.replace(b"application/x-amz-json-1.0", b"application/json"),
        with_header(b"Origin: http://localhost:3000"),
        with_header(b"Connection: close"),
        with_header(b"Connection: Upgrade\r\nUpgrade: h2c"),
        with_header(b"Content-Length: 2"),
        request(body=b"\r\nx-amz-target: " + FOUND[0], without=("x-amz-target",)),
    ],
    ids=range(9),
)
def test_anything_unusual_is_left_to_the_parser(wire: bytes) -> None:
    skimmer = Skimmer()

    assert skimmer.skim(wire) is None
    assert skimmer.skim(USUAL) == FOUND
