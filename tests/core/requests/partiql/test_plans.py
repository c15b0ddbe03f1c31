"""A kept statement holds nothing of an earlier call or table, and not many are kept."""

from __future__ import annotations

from stator_core.model.expressions.cache import TEXT_CHARACTERS_MAX
from stator_core.requests.partiql.plans import Plans, without_literals
from support.requests.statements import TABLES, refusal, request, serving
from support.requests.transaction_bodies import item

WHERE = "SELECT * FROM Music WHERE "


def test_a_plan_follows_its_table():
    tables = dict(TABLES)
    plans = Plans(tables.get)
    assert request(WHERE + "pk = ?", "a", plans=plans)[0] == "GetItem"

    tables["Music"] = TABLES["Indexed"].changed(name="Music")

    assert request(WHERE + "pk = ?", "a", plans=plans)[0] == "Query"


def test_each_call_is_checked_and_planned_by_its_own_values():
    plans, text = Plans(serving), WHERE + "pk = ? AND pk = ? AND c < ?"

    chosen = [request(text, "a", second, 1, plans=plans)[0] for second in "aba"]

    assert chosen == ["GetItem", "Scan", "GetItem"]
    assert refusal(text, "a", "a", {"L": []}, plans=plans).endswith("operand type: L")
    assert refusal(text, "a", plans=plans).startswith("Number of parameters")


def test_texts_that_differ_in_literals_share_a_statement():
    plans = Plans(serving)

    for name in "abc":
        assert request(f"{WHERE}pk = '{name}'", plans=plans)[1]["Key"] == item(pk=name)

    assert len(plans.known.entries) == 1


def test_names_comments_keys_and_indexes_are_no_literals():
    kept = """ "it's 1" a2 l[3] /* '4' */ -- '5'\n {'6' : """

    assert without_literals(kept + "'7''', -8.0}") == (kept + "?, ?}", [{"S": "7'"}, {"N": "-8"}])


def test_a_question_mark_never_takes_a_literal():
    assert refusal(WHERE + "pk = ? AND c = 'a'").startswith("Number of parameters")


def test_old_statements_make_room():
    plans = Plans(serving)

    for number in range(100):
        request(f"SELECT a{number} FROM Music".ljust(8000), plans=plans)

    assert 0 < len(plans.known.entries) <= TEXT_CHARACTERS_MAX // 8000
