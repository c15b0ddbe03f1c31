"""Tags are taken out before version 5 of cbor2 sees a body. test_dispatcher.py has the protocol."""

import cbor2
import pytest

from stator_node.api.http.services.cbor import without_tags

# Bytes that would be tags, if they were heads.
MEMBERS = {"À": "À" * 300, "b": b"\xc2" * 30, "n": [0xC2, 0xC2C2, 0xC2C2C2C2, -0xC3, -2.0, None]}


@pytest.mark.parametrize("is_open", [False, True])
def test_a_time_becomes_its_seconds_and_nothing_else_changes(is_open):
    timed = MEMBERS | {"t": [cbor2.CBORTag(1, 60), cbor2.CBORTag(1, 0.5)]}
    body = cbor2.dumps(timed, indefinite_containers=is_open)

    assert cbor2.loads(without_tags(body)) == MEMBERS | {"t": [60, 0.5]}


@pytest.mark.parametrize("tag", [0, 2, 28, 35, 258, 1 << 40])
def test_any_other_tag_is_refused(tag):
    with pytest.raises(ValueError, match="a tag that no shape has"):
        without_tags(cbor2.dumps(MEMBERS | {"last": [cbor2.CBORTag(tag, "a")]}))
