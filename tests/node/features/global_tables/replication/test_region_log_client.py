"""Which partitions are asked about a strong table, and what may be sent twice."""

from types import SimpleNamespace

import orjson
import pytest

from stator_core.features.global_tables.strong.messages import Kind, LogRequest
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.features.global_tables.replication.region_log_client import RegionLogClient
from support.virtual_time import run

TABLE = SimpleNamespace(strong=SimpleNamespace(group="ab" * 8))
LAST = HASH_SPACE - 1


@pytest.mark.parametrize(
    "empty_until, is_empty",
    [
        ({0: LAST}, True),
        ({0: 0, 1: 99, 100: LAST}, True),
        ({0: None}, False),
        ({0: LAST - 1, LAST: None}, False),
    ],
)
def test_a_table_is_empty_only_if_the_partitions_of_all_hashes_say_so(empty_until, is_empty):
    sent = []

    async def send(_table, place, body, _once):
        sent.append(body.hex())
        return orjson.dumps(empty_until[place])

    assert run(RegionLogClient(send).is_empty(TABLE)) == is_empty
    assert sent == [f"03abababababababab{place:016x}" for place in empty_until]


@pytest.mark.parametrize("kind", Kind)
def test_only_a_write_must_not_come_twice(kind):
    async def send(_table, _place, _body, once):
        raise ConnectionError("unknown" if once else "repeatable")

    with pytest.raises(ConnectionError, match="unknown" if kind is Kind.WRITE else "repeatable"):
        run(RegionLogClient(send).ask(TABLE, LogRequest(kind)))
