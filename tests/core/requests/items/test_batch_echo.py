"""RequestItems in the text of a refusal: as DynamoDB prints it, and bounded."""

from __future__ import annotations

import pytest

from stator_core.requests.items.batch_echo import CHARACTERS_MAX, echo_reads, echo_writes


def shown(text="null", members="null", elements="null", boolean="null"):
    return (
        f"AttributeValue(s={text}, n=null, b=null, iNT=null, dECIMAL=null, dOUBLE=null, sS=null, "
        "nS=null, bS=null, iNTSET=null, dECIMALSET=null, dOUBLESET=null, "
        f"m={members}, l={elements}, nULL=null, bOOL={boolean})"
    )


def put(value):
    return {"PutRequest": {"Item": {"id": value}}}


def test_reads_are_shown_as_json_without_blanks():
    assert (
        echo_reads({"T!": {"Keys": [{"id": {"S": "é"}}]}}) == '{"T!":{"Keys":[{"id":{"S":"é"}}]}}'
    )


@pytest.mark.parametrize(
    "value, text",
    [
        ({"S": "x"}, shown("x")),
        ({"L": [{"BOOL": True}, None]}, shown(elements=f"[{shown(boolean='true')}, null]")),
        ({"M": {"S": {"S": "x"}}}, shown(members=f"{{S={shown('x')}}}")),
    ],
    ids=["scalar", "list", "map"],
)
def test_writes_are_shown_as_java_prints_them(value, text):
    write = (
        f"WriteRequest(putRequest=PutRequest(item={{id={text}}}, workloadProfileName=null), "
        "deleteRequest=null)"
    )

    assert echo_writes({"T": [put(value)] * 2, "U": []}) == f"{{T=[{write}, {write}], U=[]}}"


@pytest.mark.parametrize("echo", [echo_reads, echo_writes])
def test_what_is_long_or_deep_is_cut(echo):
    deep = {"S": "x"}
    for _ in range(2_000):
        deep = {"L": [deep]}

    for value in (deep, {"L": [{}] * 100_000}, {"S": "x" * 100_000}):
        text = echo({"T": [put(value)]})
        assert text.endswith("...")
        assert len(text) <= CHARACTERS_MAX + 3
