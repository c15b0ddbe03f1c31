"""What a client reads from an answer, also from one that no service of AWS would give."""

import pytest

from stator_core.answers import error_of, object_of


@pytest.mark.parametrize(
    "body,members", [(b'{"a":1}', {"a": 1}), (b"", {}), (b"[]", None), (b"Bad Gateway", None)]
)
def test_only_an_object_or_an_empty_body_has_members(body, members):
    assert object_of(body) == members


@pytest.mark.parametrize(
    "members,error",
    [
        ({"__type": "com.amazon#Gone", "message": "it is"}, ("Gone", "it is")),
        ({"__type": "Gone", "Message": "it is"}, ("Gone", "it is")),
        ({"__type": None, "message": 7}, ("", "7")),
        ({}, ("", "")),
    ],
)
def test_an_error_has_a_name_and_a_message(members, error):
    assert error_of(members) == error
