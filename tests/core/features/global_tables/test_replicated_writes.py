"""Regions end with the same item in whatever order its writes arrive."""

from itertools import permutations

import orjson
import pytest

from stator_core.engine.partitions.partition import View
from stator_core.errors import ValidationException
from stator_core.features.global_tables.batches import write_of
from stator_core.features.global_tables.replicated_writes import beaten_by, evaluate_winner
from stator_core.model.formats.item_format import payload_of
from stator_core.model.keys.keys import item_key
from stator_core.model.replicas.agreement import State
from support.global_tables.agreements import agreement_at, replica

TABLE = replica(agreement_at("west", east=State.ACTIVE))
KEY = item_key(TABLE, {"pk": {"S": "a"}})
KEPT_FROM = TABLE.replication.forgets_before


def write(stamp, value, region=1, replaced=(0, 0)):
    """A value of None deletes."""
    item = orjson.dumps({"pk": {"S": "a"}, "v": {"S": value}}) if value else b""
    return write_of(KEY, (KEPT_FROM + stamp, region), item, replaced)


def received(*writes):
    """The item that these writes leave, and what the last one has beaten."""
    stored = {}
    view = View(stored.get, stored.get, record=stored.get, is_promised=True)
    for each in writes:
        if beaten := beaten_by(each, KEY, stored.get(KEY), view, TABLE.replication):
            done = evaluate_winner(TABLE, each, KEY, stored.get(KEY), view, 1)
            stored |= {KEY: done.value} | {key: value for _, key, value in done.beside}
    return payload_of(KEY, stored[KEY]) if stored.get(KEY) else b"", beaten


@pytest.mark.parametrize(
    "writes",
    [
        (write(1, "a"), write(2, None), write(3, "b")),
        (write(1, "a"), write(2, "b"), write(3, None)),
        (write(1, "b"), write(1, None, region=2), write(1, "a", region=3)),
    ],
)
def test_the_greatest_version_stays(writes):
    assert {received(*order)[0] for order in permutations(writes)} == {writes[-1].item}


def test_writes_of_one_version_end_alike_and_a_repeat_is_not_written():
    writes = write(1, "a"), write(1, "b"), write(1, None)

    assert len({received(*order)[0] for order in permutations(writes)}) == 1
    assert received(writes[0], writes[0])[1] is None


def test_a_value_is_lost_only_if_it_differs_and_the_winners_writer_had_not_seen_it():
    first = write(1, "a")

    assert received(first, write(2, "b"))[1].is_lost
    assert not received(first, write(2, "a"))[1].is_lost
    assert not received(first, write(2, "b", replaced=first.version))[1].is_lost


def test_a_forgotten_deletion_makes_no_tombstone_but_still_deletes_an_older_item():
    assert received(write(-1, None))[1] is None
    assert received(write(-2, "a"), write(-1, None))[0] == b""


@pytest.mark.parametrize("item", [b"{", b'{"pk":{"S":"other"}}', b'{"pk":{"N":"1"}}', b"{}"])
def test_an_item_that_does_not_fit_its_key_is_refused(item):
    with pytest.raises(ValidationException, match="no item with the keys of Music"):
        received(write_of(KEY, (1, 1), item))
