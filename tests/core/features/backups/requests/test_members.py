"""Which tables can be backed up, and the times that clients send."""

import pytest

from stator_core.errors import TableNotFoundException
from stator_core.features.backups.requests.members import in_milliseconds, source_table
from stator_core.model.tables.replication import Replication, Strong
from support.global_tables.agreements import MUSIC


@pytest.mark.parametrize(
    "replication",
    [
        Replication("a", status="CREATING"),
        Replication("a", strong=Strong("0" * 16, ("a", "b", "c"), witness="a")),
    ],
    ids=["being filled", "witness"],
)
def test_a_replica_that_lacks_items_is_no_source(replication):
    with pytest.raises(TableNotFoundException):
        source_table({"Music": MUSIC.changed(replication=replication)}, "Music")


def test_no_millisecond_is_lost_to_floating_point():
    assert [each for each in range(2_000) if in_milliseconds(each / 1000) != each] == []
