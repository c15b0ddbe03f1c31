"""How an import divides its objects, and keeps its place in them."""

import pytest

from stator_node.engine.object_store.bucket import (
    Listed,
)
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.backups.jobs.transfer.import_run import (
    Progress,
    first_names,
    processed_bytes,
)


@pytest.mark.parametrize(
    "sizes, firsts",
    [([5], [""]), ([1] * 8, ["", "2", "4", "6"]), ([90, 1, 1, 1], ["", "1", "2", "3"])],
)
def test_objects_are_shared_by_their_sizes(sizes, firsts):
    assert first_names([Listed(str(n), size) for n, size in enumerate(sizes)], 4) == firsts


def test_a_share_keeps_its_place_in_an_object_and_its_totals_in_the_next():
    share = Progress(name="a", size=10, rows=4, bytes_read=10, is_read=True, imported=3, errors=1)
    share.turn_to(Listed("a", 10), "one")
    assert (share.rows, share.is_read, share.bytes_before) == (4, True, 0)

    share.turn_to(Listed("b", 7), "two")
    assert share == Progress(name="b", size=7, bytes_before=10, imported=3, errors=1, etag="two")


def test_the_bytes_of_all_shares_count():
    job = Job("import", "arn", {"shares": [{"bytes_before": 10, "bytes_read": 1}] * 2}, 0.0)
    assert processed_bytes(job) == 22
