"""The calls of a copy have a fixed layout, and rubbish is refused."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.global_tables import copy_messages
from stator_core.features.global_tables.batches import Head
from stator_core.features.global_tables.copy_messages import Chunk, Message, Step

ENDS = Head("Music", "west", "a", "b", is_copy=True)
MESSAGE = Message(Step.CHUNK, ENDS, "r", 3, Chunk(b"\x01", b"\x02", b"items"))
GOLDEN = (
    b'copy\x01\x00\xe1{"step":"chunk","ends":{"table":"Music","source_region":"west",'
    b'"source_id":"a","target_id":"b","is_offer":false,"forgets_before":0,"is_copy":true,'
    b'"ttl_version":0,"ttl_history":[]},"run":"r","number":3,"start":"01","end":"02"}items'
)


def test_golden_bytes():
    assert copy_messages.encode(MESSAGE) == GOLDEN
    assert copy_messages.decode(GOLDEN) == MESSAGE


@pytest.mark.parametrize(
    "body",
    [b"copy", GOLDEN[:50], GOLDEN.replace(b"y\x01", b"y\x02"), GOLDEN.replace(b"chunk", b"other")],
    ids=range(4),
)
def test_rubbish_is_refused(body):
    with pytest.raises(ValidationException, match="no step of a copy"):
        copy_messages.decode(body)
