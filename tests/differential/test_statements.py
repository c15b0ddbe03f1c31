"""Random PartiQL finds and leaves the same items in Stator and in Dynoxide, or fails alike.

Compared are rows, the types of errors and the codes of reasons. Dynoxide has its own texts, pages
and order of branches; the conformance tests hold those against DynamoDB's.
"""

from __future__ import annotations

from functools import cache

import hypothesis
from hypothesis import strategies as st

from differential.compare import TABLE
from differential.shapes import Shape
from differential.test_pages import all_items, sorted_sets


def text(form, *parts):
    return st.builds(form.format, *parts)


def one_of(words):
    return st.sampled_from(words.split("|"))


scalars = one_of("0|1|-2.5|10|'a'|'ab'|'it''s'")
values = scalars | one_of("true|null|[1, 'a']|{'x': 1}|<<'a', 'b'>>|<<1, 2>>")
paths = one_of('a|b|"n"|m.x|l[0]|absent')
conditions = st.recursive(
    text("{} {} {}", paths, one_of("=|<>"), values)
    | text("{} {} {}", paths, one_of("<|<=|>|>="), scalars)
    | text("{} IN [{}, {}]", paths, scalars, scalars)
    | text("{} {}", paths, one_of("BETWEEN 0 AND 5|IS MISSING|IS NOT MISSING"))
    | text("{}({}, 'a')", one_of("begins_with|contains"), paths),
    lambda inner: text("({} {} {})", inner, one_of("AND|OR"), inner) | text("NOT ({})", inner),
    max_leaves=4,
)
further = st.just("") | text(" AND {}", conditions)
changes = text("SET {} = {}", one_of("a|b|m.x|l[0]"), values) | one_of(
    "SET n = n + 1|SET n = n - 0.5 REMOVE a|REMOVE m.x|REMOVE l[0]|SET l = list_append(l, [2])"
)
KEYS = [("p", 1), ("p", 2), ("q", 1), ("q", 10)]
selects = text(
    "SELECT {} FROM {} WHERE {}{}",
    one_of("*|a, sk|m.x, n"),
    st.just(TABLE),
    one_of("pk = 'p'|pk IN ['q', 'p']|pk = 'q' AND sk > 1|pk = 'p' AND sk = 2|sk <> 2"),
    further,
)


def inserts(key):
    form = "{{'pk': '{}', 'sk': {}, 'a': {}, 'b': {}, 'n': 1, 'm': {{'x': {}}}, 'l': [{}]}}"
    return text(f"INSERT INTO {TABLE} VALUE {form}", *map(st.just, key), *[values] * 4)


def where(key):
    return "WHERE pk = '{}' AND sk = {}".format(*key)


@cache
def writes(key, returning=False):
    images = one_of("ALL OLD|ALL NEW|MODIFIED OLD|MODIFIED NEW")
    ending = text(" RETURNING {} *", images) if returning else st.just("")
    return (
        inserts(key)
        | text(f"UPDATE {TABLE} {{}} {where(key)}{{}}{{}}", changes, further, ending)
        | text(f"DELETE FROM {TABLE} {where(key)}{{}}", further)
    )


@st.composite
def calls(draw):
    keys = draw(st.lists(st.sampled_from(KEYS), min_size=1, max_size=3, unique=True))
    if draw(st.booleans()):
        return "ExecuteStatement", {"Statement": draw(selects | writes(keys[0], returning=True))}
    reading = draw(st.integers(0, 3)) == 0
    texts = [f"SELECT * FROM {TABLE} {where(k)}" if reading else draw(writes(k)) for k in keys]
    statements = [{"Statement": each} for each in texts]
    if draw(st.booleans()):
        return "BatchExecuteStatement", {"Statements": statements}
    return "ExecuteTransaction", {"TransactStatements": statements}


def outcome(connection, operation, body):
    answer = connection.call(operation, body)
    responses = answer.body.get("Responses", ())
    return {
        "error": answer.error,
        "reasons": [each["Code"] for each in answer.body.get("CancellationReasons", ())],
        "rows": all_items([{"Items": []} | answer.body]),
        "responses": [
            (sorted_sets(each.get("Item")), each.get("Error", {}).get("Code")) for each in responses
        ],
        "stored": all_items([connection.call("Scan", {"TableName": TABLE}).body]),
    }


@hypothesis.settings(max_examples=1 + hypothesis.settings.default.max_examples // 4)
@hypothesis.given(st.tuples(*map(inserts, KEYS[:3])), st.lists(calls(), min_size=4, max_size=10))
def test_statements_have_the_same_outcome(pair, seeds, asked):
    with pair.table(Shape("S", "N", ())):
        for seed in seeds:
            for connection in (pair.stator, pair.dynoxide):
                assert connection.call("ExecuteStatement", {"Statement": seed}).error is None
        for call in asked:
            assert outcome(pair.stator, *call) == outcome(pair.dynoxide, *call), call
