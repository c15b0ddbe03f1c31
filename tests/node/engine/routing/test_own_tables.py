"""An operation is repeated only if nothing of it was done."""

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.engine.routing.own_tables import waiting_for_store
from stator_node.engine.system_partition.client import StoreAway
from stator_node.interfaces import StorageFailed
from stator_node.pending import Pending
from support.virtual_time import run


async def answer_after(*errors):
    left = list(errors)

    def operation(_body, _caller):
        if not left:
            return b"done"
        failed = Pending()
        failed.fail(left.pop(0))
        return failed

    return await waiting_for_store({"it": operation})["it"]({}, None)


def test_a_store_that_is_away_is_waited_for_but_not_for_ever():
    away = StoreAway("it is away")

    assert run(answer_after(away, away)) == b"done"
    with pytest.raises(ServiceUnavailable, match="Nothing was done"):
        run(answer_after(*[away] * 1_000))


def test_any_other_failure_may_have_taken_effect():
    with pytest.raises(StorageFailed, match="unknown"):
        run(answer_after(StoreAway("it is away"), StorageFailed("unknown")))
