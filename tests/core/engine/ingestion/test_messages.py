"""A request to stage a table file, on the wire."""

import pytest

from stator_core.engine.ingestion import messages
from stator_core.engine.ingestion.messages import Stage
from stator_core.engine.ingestion.tickets import Name

GOLDEN = b'\0\0\0\x34{"version":1,"step":"run","name":[7,2,1],"offset":9}bytes'


def test_golden_bytes():
    assert messages.encode(Stage.RUN, Name(7, 2, 1), b"bytes", offset=9) == GOLDEN
    assert messages.decode(GOLDEN) == (Stage.RUN, Name(7, 2, 1), {"offset": 9}, b"bytes")
    assert [*Stage] == ["open", "run", "build", "fetch", "close", "drop"]


@pytest.mark.parametrize(
    "old, new", [(b":1,", b":2,"), (b'"run"', b'"fly"'), (b"7,2,1", b"70,21"), (b"\x34", b"\0")]
)
def test_other_bytes_are_refused(old, new):
    with pytest.raises(ValueError):
        messages.decode(GOLDEN.replace(old, new))
