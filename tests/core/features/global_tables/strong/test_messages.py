"""The bytes between the members of a cross-Region log."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.global_tables.strong import messages
from stator_core.features.global_tables.strong.messages import Head, Kind, LogRequest, Reply
from stator_core.raft.messages import TimeoutNow

HEAD = Head("T", "g", "west", 5, 4)
NOTES = [LogRequest(Kind.WRITE, 2, 3, 1, 4, 5, 6, b"k", b"{}"), Reply(4, 5, 7), TimeoutNow(1, 2, 3)]
TEXT = b'{"table":"T","group":"g","source_region":"west","applied":5,"settled":4}'
GOLDEN = b"\x81\x00\x48" + TEXT
GOLDEN += bytes.fromhex(
    "01 0000002b 01 0000000000000002 0000000000000003 01 00000004 0000000000000005"
    "0000000000000006 0001 6b 7b7d"
    "02 00000014 00000004 0000000000000005 0000000000000007"
    "00 00000012 01 07 00000001 00000002 0000000000000003"
)


def test_the_layout_stays():
    assert messages.encode(HEAD, map(messages.note_bytes, NOTES)) == GOLDEN
    assert messages.decode(GOLDEN) == (HEAD, NOTES)


@pytest.mark.parametrize(
    "data",
    [b"\x81", GOLDEN[:30], GOLDEN[:-1], GOLDEN + b"\x09\0\0\0\0", GOLDEN.replace(b'"T"', b"[1]")],
)
def test_rubbish_is_refused(data):
    with pytest.raises(ValidationException, match="no letter"):
        messages.decode(data)
