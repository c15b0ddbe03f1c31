"""The condition keys of PartiQL statements."""

from typing import Any

import pytest

from support.access.readers import READERS
from support.access.required import ALL, GROUND, SOME, P, keys_of

WHERE = "WHERE pk = 'p' AND sk = 'q'"


def said(text: str, **members: Any) -> tuple[str, dict[str, Any]]:
    return "ExecuteStatement", {"Statement": text, **members}


CASES = [
    (
        said("SELECT x.deep FROM Music WHERE pk IN ['q', ?] AND y = 1", Parameters=[P]),
        [
            {
                "leadingkeys": "p",
                "attributes": "pk sk x y",
                "fulltablescan": "false",
                "select": SOME,
            },
            {"leadingkeys": "q"},
        ],
    ),
    (
        said("SELECT * FROM Music WHERE pk = 'p' OR x = 1"),
        [{"leadingkeys": None, "fulltablescan": "true", "select": ALL}],
    ),
    (
        said('SELECT * FROM "Music"."far" WHERE b = 10.0 AND pk = \'p\''),
        [{"path": "/index/far", "leadingkeys": "10"}],
    ),
    (
        said("INSERT INTO Music VALUE {'pk': 'q', 'sk': 'p', 'x': 1}"),
        [{"action": "PartiQLInsert", "leadingkeys": "q", "attributes": "pk sk x"}],
    ),
    (
        said(f"UPDATE Music SET x = y {WHERE} RETURNING MODIFIED OLD *"),
        [{"leadingkeys": "p", "attributes": "pk sk x y", "returnvalues": "UPDATED_OLD"}],
    ),
    (
        (
            "ExecuteTransaction",
            {
                "TransactStatements": [
                    {"Statement": f"EXISTS(SELECT * FROM Music {WHERE} AND x = 1)"}
                ]
            },
        ),
        [
            {
                "action": "PartiQLSelect",
                "leadingkeys": "p",
                "enclosingoperation": "ExecuteTransaction",
                "fulltablescan": None,
            }
        ],
    ),
]


@pytest.mark.parametrize("asked, expected", CASES, ids=[case[0][0] for case in CASES])
def test_a_statement_has_the_keys_of_what_it_will_do(asked: Any, expected: list[Any]) -> None:
    found = zip(keys_of(*asked), expected, strict=True)

    assert [{name: keys.get(name) for name in wanted} for keys, wanted in found] == expected


def test_a_statement_that_cannot_be_read_does_not_shift_the_numbers_of_the_others():
    body = {"Statements": [{"Statement": "SELEC"}, {"Statement": f"DELETE FROM Music {WHERE}"}]}

    [need] = READERS["BatchExecuteStatement"](body, GROUND)

    assert (need.action, need.member) == ("dynamodb:PartiQLDelete", 1)
