"""Transactions are committed, cancelled, replayed and charged alike, and leave the same items.

Each action is well-formed, so that most calls reach their items; `test_items.py` has the grammar.
Unlike AWS, Dynoxide gives a transaction no ItemCollectionMetrics and adds the key to a projection.
So no call asks for the metrics, and projections name the key.
"""

from __future__ import annotations

import uuid

import hypothesis
from hypothesis import strategies as st

from differential.compare import TABLE, play
from differential.shapes import items, shapes, values_without_depth
from differential.values import perhaps
from support.requests.transaction_bodies import ALL_OLD, body, check, delete, get, put, update

CONDITIONS = ("attribute_exists(pk)", "attribute_not_exists(a)", "a <> :v", "b = :v")
UPDATES = ("SET a = :v", "SET b = if_not_exists(b, :v) REMOVE g", "SET c = a", "SET m.a = :v")
OPTIONS = {"ReturnConsumedCapacity": st.sampled_from(("TOTAL", "INDEXES"))}


def action(draw, key, content):
    kind = draw(st.sampled_from((put, update, delete, check)))
    arguments, members = [content | key if kind is put else key], {}
    if kind is update:
        arguments.append(draw(st.sampled_from(UPDATES)))
    if kind is check or perhaps(draw, 3):
        members["ConditionExpression"] = draw(st.sampled_from(CONDITIONS))
    if any(":v" in text for text in (*arguments[1:], *members.values())):
        members["ExpressionAttributeValues"] = {":v": draw(values_without_depth())}
    return kind(*arguments, TABLE, **members, **(ALL_OLD if perhaps(draw, 2) else {}))


@st.composite
def scenarios(draw):
    """A table, its first items, and writes, each followed by a read of its items."""
    shape = draw(shapes())

    def key_of(item):
        return {name: item[name] for name in shape.keys}

    some = items(shape, mistakes=False)
    known = draw(st.lists(some, min_size=2, max_size=4, unique_by=lambda each: repr(key_of(each))))
    requests = []
    for _ in range(draw(st.integers(1, 4))):
        keys = [key_of(each) for each in draw(st.permutations(known))][draw(st.integers(0, 1)) :]
        keys += keys[:1] if perhaps(draw, 20) else []
        options = draw(st.fixed_dictionaries({}, optional=OPTIONS))
        write = body(*(action(draw, key, draw(st.sampled_from(known))) for key in keys), **options)
        if perhaps(draw, 2):
            write["ClientRequestToken"] = draw(st.sampled_from("abc"))
        requests += [("TransactWriteItems", write)] * draw(st.integers(1, 2))
        projection = {"ProjectionExpression": "pk, sk, a, m.a"} if perhaps(draw, 3) else {}
        gets = (get(key, TABLE, **projection) for key in keys)
        requests.append(("TransactGetItems", body(*gets, **options)))
    return shape, known[1:], requests


@hypothesis.settings(max_examples=hypothesis.settings().max_examples // 3 + 1)
@hypothesis.given(scenario=scenarios())
def test_both_answer_transactions_alike(pair, scenario):
    shape, seeds, requests = scenario
    run = uuid.uuid4().hex  # Tokens outlive the table of an example.

    def own(request):
        token = request.get("ClientRequestToken")
        return request | {"ClientRequestToken": run + token} if token else request

    play(pair, shape, seeds, [(operation, own(request)) for operation, request in requests])
