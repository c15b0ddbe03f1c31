"""A page of a Scan over several partitions: one Limit, one size, one place to go on from."""

from __future__ import annotations

from typing import Any

import orjson
import pytest

from stator_core.limits import PAGE_BYTES_MAX
from stator_core.model.expressions.translated import END_PLACE, PAGE_BYTES
from stator_node.engine.routing.pages import JoinedPage

BODY = {"TableName": "Music"}


def page(*keys: str, scanned: int | None = None, **members: Any) -> bytes:
    return orjson.dumps(
        {
            "Items": [{"pk": {"S": key}} for key in keys],
            "Count": len(keys),
            "ScannedCount": len(keys) if scanned is None else scanned,
            **members,
        }
    )


def test_pages_follow_each_other_in_order() -> None:
    pages = JoinedPage(BODY, None)

    pages.take(page("a", "b"))
    pages.take(page("c", scanned=5))

    assert not pages.full
    assert orjson.loads(pages.response()) == {
        "Items": [{"pk": {"S": key}} for key in "abc"],
        "Count": 3,
        "ScannedCount": 7,
    }


def test_limit_counts_what_was_scanned_in_all_partitions() -> None:
    pages = JoinedPage({**BODY, "Limit": 7}, 7)
    assert orjson.loads(pages.next_body((0, b""), (1, b"")))["Limit"] == 7

    pages.take(page("a", scanned=5))

    assert orjson.loads(pages.next_body((0, b""), (1, b"")))["Limit"] == 2


def test_the_rest_of_the_page_is_what_the_next_partition_may_fill() -> None:
    pages = JoinedPage(BODY, None)
    first = page("a" * 1000)

    pages.take(first)
    assert orjson.loads(pages.next_body((0, b""), (1, b"")))[PAGE_BYTES] == PAGE_BYTES_MAX - len(
        first
    )

    pages.take(page("b" * PAGE_BYTES_MAX))
    assert orjson.loads(pages.next_body((0, b""), (1, b"")))[PAGE_BYTES] == 1


def test_a_partition_is_told_how_far_it_is_asked() -> None:
    body = orjson.loads(JoinedPage(BODY, None).next_body((0, b""), (1 << 64, b"")))

    assert int(body[END_PLACE], 16) == 1 << 64


def test_what_a_client_sends_under_these_names_is_not_heard() -> None:
    sent = {**BODY, END_PLACE: "0", PAGE_BYTES: -1}
    body = orjson.loads(JoinedPage(sent, None).next_body((0, b""), (16, b"")))

    assert (int(body[END_PLACE], 16), body[PAGE_BYTES]) == (16, PAGE_BYTES_MAX)


def test_a_page_that_ended_early_ends_all_and_says_where() -> None:
    pages = JoinedPage(BODY, None)

    pages.take(page("a"))
    pages.take(page("b", LastEvaluatedKey={"pk": {"S": "b"}}))

    assert pages.full
    assert orjson.loads(pages.response())["LastEvaluatedKey"] == {"pk": {"S": "b"}}


def test_a_count_has_no_items() -> None:
    pages = JoinedPage({**BODY, "Select": "COUNT"}, None)

    for count in (2, 3):
        pages.take(orjson.dumps({"Count": count, "ScannedCount": count}))

    assert orjson.loads(pages.response()) == {"Count": 5, "ScannedCount": 5}


def test_capacity_is_added_up() -> None:
    pages = JoinedPage(BODY, None)

    for units in (0.5, 1.5):
        consumed = {"TableName": "Music", "CapacityUnits": units}
        pages.take(page("a", ConsumedCapacity=consumed))

    answer = orjson.loads(pages.response())
    assert answer["ConsumedCapacity"] == {"TableName": "Music", "CapacityUnits": 2.0}


@pytest.mark.parametrize("text", ["],", "]}", '],"LastEvaluatedKey":{', '"Items":[', "],\\"])
@pytest.mark.parametrize("ends_early", [False, True])
def test_items_and_keys_that_look_like_the_end_of_a_page_stay_whole(text, ends_early) -> None:
    key = {text: {"S": text}, "Items": {"S": text}}
    item = {**key, "a": {"SS": [text, "Z"]}, "LastEvaluatedKey": {"L": [{"L": []}]}}
    last = {"LastEvaluatedKey": key} if ends_early else {}
    pages = JoinedPage(BODY, None)

    for items, more in (([], {}), ([item], {}), ([], {}), ([item, item], last)):
        counts = {"Count": len(items), "ScannedCount": 2}
        pages.take(orjson.dumps({**counts, "Items": items, **more}))

    whole = {"Count": 3, "ScannedCount": 8, "Items": [item] * 3, **last}
    assert pages.response() == orjson.dumps(whole)
