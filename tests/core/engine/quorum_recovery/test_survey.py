"""A survey's way over the wire, and which tables and indexes must have no gap."""

import orjson
import pytest

from core.engine.quorum_recovery.surveys import MUSIC, replica, surveys
from stator_core.engine.quorum_recovery.survey import Survey, keyspace_of
from support.engine.partition_states import INDEXED


def test_a_survey_arrives_as_it_was_sent():
    keyspaces = {"catalog": (MUSIC,), "indexed": (MUSIC,), "next_identifier": 7}
    sent, *_ = surveys(replica("a"), blanks={4: 1}, tombstones={5: 2}, epoch=3, **keyspaces)

    assert Survey.from_json(orjson.loads(orjson.dumps(sent.to_json()))) == sent


@pytest.mark.parametrize(
    "status, stream, of_table, of_index",
    [
        ("ACTIVE", None, False, False),
        ("CREATING", None, True, True),
        ("DELETING", None, True, True),
        ("DELETING", "label", False, True),
    ],
)
def test_gaps_are_no_loss_while_partitions_come_or_go(status, stream, of_table, of_index):
    table = INDEXED.changed(status=status, latest_stream_label=stream)

    assert [keyspace_of(table, it).may_have_gaps for it in (3, 4)] == [of_table, of_index]
