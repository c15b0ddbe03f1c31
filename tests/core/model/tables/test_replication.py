"""What is stored about other Regions: in items, in the names of cursors, and in the descriptor."""

import orjson
import pytest

from stator_core.model.tables.replication import (
    Peer,
    Replication,
    Strong,
    region_number,
)
from stator_core.records import from_json, to_json

PEER = Peer("east", "east:1", "id", since=2, round=3, is_paused=True)


def test_a_regions_number_never_changes():
    assert region_number("123456789") == 0xCBF43926 % 0xFFFF + 1  # the check value of CRC-32
    assert region_number("") == 1  # Its CRC is 0, which is the number of an expiry.


def test_the_name_of_a_peers_cursor_never_changes():
    assert (PEER.feed_name, PEER.consumer_name) == ("region east id 2 ", "region east id 2 3")


@pytest.mark.parametrize("strong", [None, Strong("0" * 16, ("east", "north", "west"), "north")])
def test_it_is_read_as_it_was_stored(strong):
    replication = Replication("west", (PEER,), 7, {"own": "w"}, "UPDATING", True, strong=strong)

    assert from_json(Replication, orjson.loads(orjson.dumps(to_json(replication)))) == replication
