"""The operator's requests: what is taken, and that everything else is refused by name."""

from __future__ import annotations

import pytest

from stator_node.features.operator_api.http_messages import (
    Refused,
    check_members,
    parse_request,
)


def test_a_request_is_read() -> None:
    found = parse_request("PUT", "/v1/tables/Music?a=1&b=", b'{"c": 1}')

    assert (found.method, found.path) == ("PUT", ("tables", "Music"))
    assert (found.query, found.members) == ({"a": "1", "b": ""}, {"c": 1})


@pytest.mark.parametrize(
    "url, status, words",
    [
        ("/pool", 404, "paths begin with /v1"),
        ("/v1/tables/a%2fb", 404, "there is no /v1/tables/a%2fb"),
        ("/v1/asks?wait=1&wait=2", 400, "stands there twice"),
    ],
)
def test_what_is_no_path_with_a_query_is_refused(url: str, status: int, words: str) -> None:
    with pytest.raises(Refused, match=words) as caught:
        parse_request("GET", url, b"")

    assert caught.value.status == status


def test_a_body_is_an_object_or_nothing() -> None:
    assert parse_request("GET", "/v1/pool", b"").members == {}
    for other in (b"[]", b"1", b"{", b'{"a": NaN}', b"\xff"):
        with pytest.raises(Refused, match="body is no JSON"):
            parse_request("PUT", "/v1/teams", other)


def test_members_that_are_unknown_missing_or_of_another_type_are_all_named() -> None:
    known = {"uid": str, "generation": int, "drain": bool, "table": dict}

    assert check_members({"uid": "u"}, known, frozenset({"uid"})) == {"uid": "u"}
    with pytest.raises(Refused) as caught:
        check_members({"generation": True, "drain": 1, "more": 2}, known, frozenset({"uid"}))
    assert caught.value.message == (
        "more is not known here; uid is missing; drain is no true or false; "
        "generation is no whole number"
    )
