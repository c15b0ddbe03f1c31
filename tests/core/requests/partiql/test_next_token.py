"""A NextToken needs no memory of the process that made it, and fits one request only."""

from __future__ import annotations

from base64 import b64decode, b64encode

import pytest

from stator_core.requests.partiql.members import of_single
from stator_core.requests.partiql.next_token import Position, encode
from support.requests.statements import TABLES, asked, refusal, request
from support.requests.transaction_bodies import item

TEXT = "SELECT * FROM Indexed WHERE pk = 'a' AND sk > ?"
KEY = item(pk="a", sk=200)
FOREIGN = "NextToken does not match request"


def token(read=0, key=KEY, table=TABLES["Indexed"]):
    first = of_single(asked(TEXT, {"N": "1E2"}))
    first.checked_parameters()
    return encode(first, table, Position(read, key)).decode()


def test_any_process_goes_on_behind_the_key():
    assert request(TEXT, {"N": "1e+2"}, NextToken=token(), Limit=7)[1]["ExclusiveStartKey"] == KEY


def test_a_token_belongs_to_text_parameters_and_table():
    namesake = TABLES["Indexed"].changed(table_id="made again")

    assert refusal(TEXT + " ", {"N": "1E2"}, NextToken=token()) == FOREIGN
    assert refusal(TEXT, 100, NextToken=token()) == FOREIGN
    assert refusal(TEXT, {"N": "1E2"}, NextToken=token(table=namesake)) == FOREIGN
    assert refusal("DELETE FROM Music WHERE pk = 'a'", NextToken=token()) == FOREIGN


@pytest.mark.parametrize(
    "wrong",
    [
        *("é", "bm8=", token()[:40]),
        b64encode(b64decode(token()).replace(b'"200"', b'"201"')).decode(),
        *(token(read=read) for read in (1, -1, "0")),
        *(token(key=key) for key in ([], {}, item(pk="a"), item(pk="a", sk={"N": "x"}))),
        *(token(key=key) for key in (item(pk="b", sk=200), item(pk="a", sk=1))),
    ],
)
def test_a_changed_token_or_one_outside_the_statement_is_invalid(wrong):
    assert refusal(TEXT, {"N": "1E2"}, NextToken=wrong) == "Invalid NextToken"
