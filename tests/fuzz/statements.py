"""The fuzz target of PartiQL: any text as a statement, from its tokens to its effect."""

from __future__ import annotations

import re

from fuzz.world import InMemoryServer, run
from stator_core.errors import DynamoDBError

KEY = "WHERE pk = 'p' AND sk = 1"
READS = [
    f"SELECT a, m.n.o, c[0] FROM Music {KEY};",
    "select * from Music where pk in ['p', 'q'] and (sk < 2 or sk between 2 and 3.5) order by pk",
    "SELECT c FROM \"Music\".\"local\" WHERE pk = 'p' AND begins_with(a, 'x') ORDER BY a DESC",
    "SELECT * FROM Music /* all */ WHERE NOT size(a) > 1e0 OR contains(s, -1) = true -- it's",
    "SELECT * FROM Music WHERE a IS NOT MISSING AND c IS LIST OR attribute_type(m, 'M')",
]
WRITES = [
    "INSERT INTO Music VALUE {'pk': 'it''s', 'sk': .5, 'l': [null, {'s': <<1, 2>>}]}",
    f"UPDATE Music SET c = c + 1, s = set_add(s, <<'u'>>) REMOVE b {KEY} RETURNING ALL NEW *",
    "FROM Music WHERE pk = 'p' AND sk = 2 SET c = list_append(c, [3])",
    f"DELETE FROM Music {KEY} AND c <> 4 RETURNING ALL OLD *",
]
CHECK = f"EXISTS(SELECT * FROM Music {KEY} AND c <> ?)"
SEEDS = [text.encode() for text in (*READS, *WRITES, CHECK)]
TOTAL = {"ReturnConsumedCapacity": "TOTAL"}
_CHECK = {"Statement": CHECK, "Parameters": [{"N": "7"}]}
BODIES = {
    "ExecuteStatement": [
        {"Statement": READS[1], "Limit": 1, "ConsistentRead": True, **TOTAL},
        {"Statement": "SELECT a FROM Music WHERE pk = ?", "Parameters": [{"S": "p"}]},
        {"Statement": WRITES[1], "ReturnValuesOnConditionCheckFailure": "ALL_OLD"},
    ],
    "BatchExecuteStatement": [
        {"Statements": [{"Statement": text} for text in texts], **TOTAL}
        for texts in (READS[:2], WRITES[:3])
    ],
    "ExecuteTransaction": [
        {"TransactStatements": [{"Statement": READS[0]}], **TOTAL},
        {"TransactStatements": [_CHECK, {"Statement": WRITES[0]}], "ClientRequestToken": "t"},
    ],
}
OF_EXPRESSIONS = re.compile(r"Invalid \w+Expression|ExpressionAttribute|[#:]_\d")


def statement(data: bytes) -> None:
    """No refusal speaks of expressions, and literals mean the same whether lifted out or not."""
    run(_play(data.decode("utf-8", "replace")))


async def _play(text: str) -> None:
    as_written = await _outcome(text, [{"S": "p"}, {"N": "1"}, {"SS": ["u"]}])
    if "?" not in text:
        assert await _outcome(text, None) == as_written
    assert OF_EXPRESSIONS.search(text) or not OF_EXPRESSIONS.search(str(as_written))


async def _outcome(text, parameters):
    world, asked = InMemoryServer(), {"Statement": text, "Parameters": parameters}
    try:
        answers = [
            await world.execute("ExecuteStatement", dict(asked)),
            await world.execute("ExecuteTransaction", {"TransactStatements": [asked]}),
            await world.execute("Scan", {"TableName": "Music"}),
        ]
        world.check()
    finally:
        await world.close()
    return [
        each.body() if isinstance(each, DynamoDBError) else each.get("Items") for each in answers
    ]
