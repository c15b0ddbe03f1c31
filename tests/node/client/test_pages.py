"""Each page begins where the last one ended."""

from __future__ import annotations

from stator_node.client.generated.shapes import OPERATIONS, STRUCTURES
from stator_node.client.pages import PAGED, Pages


def test_every_operation_that_can_begin_elsewhere_has_pages():
    starts = {
        (operation, member)
        for operation in OPERATIONS
        for member in STRUCTURES[f"{operation}Request"]
        if member.startswith(("ExclusiveStart", "NextToken"))
    }

    assert starts == {(operation, start) for operation, (start, _) in PAGED.items()}
    for operation, (_, end) in PAGED.items():
        assert end in STRUCTURES[f"{operation}Response"] | STRUCTURES["StreamDescription"]


def test_a_generator_serves_every_page():
    pages = Pages("ExecuteStatement", {"Parameters": iter([{"S": "a"}])}, 3)

    pages.take({"NextToken": "more"})
    second = pages.next_call
    pages.take({})

    assert second == ("ExecuteStatement", {"Parameters": [{"S": "a"}], "NextToken": "more"}, 3)
    assert pages.next_call is None


def test_a_streams_shards_have_pages():
    pages = Pages("DescribeStream", {}, None)

    pages.take({"StreamDescription": {"LastEvaluatedShardId": "a"}})

    assert pages.next_call.members == {"ExclusiveStartShardId": "a"}
