"""The messages between a bulk put's task and a partition."""

import pytest

from stator_core.features.backups.bulk_put import writes
from stator_core.features.backups.bulk_put.writes import Outcome
from stator_core.model.tables.table import KeyAttribute, KeySchema, Table

KEY = (KeyAttribute("pk", "S"),)
TABLE = Table("boats", 7, "id", "arn", KeySchema(KEY), KEY, 0.0)
GOLDEN = (
    b'{"version":1,"puts":[[{"Item":{"pk":{"S":"a"}}},"01"],'
    b'[{"Item":{"pk":{"S":"b"}},"ConditionExpression":"attribute_exists(a)"},"00ff"]],'
    b'"positions":["01","02"],"marks":["03"]}'
)


def test_a_request_of_version_1_stays_readable():
    (plain, conditional), marks = writes.decode(TABLE, GOLDEN)

    assert (plain.name, plain.request.condition) == (b"\x01", None)
    assert (conditional.name, conditional.request.needs_previous) == (b"\x00\xff", True)
    assert (conditional.position, marks) == (b"\x02", [b"\x03"])
    assert writes.encode(writes.decode(TABLE, GOLDEN)) == GOLDEN
    with pytest.raises(ValueError, match="has version 2"):
        writes.decode(TABLE, GOLDEN.replace(b'"version":1', b'"version":2'))


def test_an_outcome_may_end_after_its_usage():
    told = writes.outcomes_of(b'[[1,{"Table":1024}],[0,{},"wrong"]]')
    assert told == [Outcome(1, {"Table": 1024}), Outcome(0, {}, "wrong")]
    assert [each.is_error for each in told] == [False, True]
