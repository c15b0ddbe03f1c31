"""Thorough tests take turns, and none is left out."""

from collections import Counter
from types import SimpleNamespace

from released.releases import RELEASES
from support import turns
from support.blackbox import ROOT

THOROUGH = [f"tests/test_{file}.py::test_{n}" for file in "abc" for n in range(turns.TURNS + 3)]
USUAL = ["tests/test_a.py::test_usual"]


def selected(turn, node_ids):
    marks = dict.fromkeys(THOROUGH, True)
    items = [
        SimpleNamespace(nodeid=each, get_closest_marker=lambda _, each=each: marks.get(each))
        for each in node_ids
    ]
    hook = SimpleNamespace(pytest_deselected=lambda items: None)
    config = SimpleNamespace(getoption={"--turn": turn}.get, hook=hook)
    next(turns.pytest_collection_modifyitems(config, items))
    return [each.nodeid for each in items]


def test_commits_in_a_row_run_each_thorough_test_once_and_the_others_always():
    commits = range(1_000, 1_000 + turns.TURNS)

    ran = [each for commit in commits for each in selected(str(commit), THOROUGH + USUAL)]

    assert sorted(ran) == sorted(THOROUGH + USUAL * turns.TURNS)


def test_a_turn_does_not_depend_on_which_other_files_are_collected():
    of_one_file = [each for each in THOROUGH if "test_b" in each]

    assert selected("5", of_one_file) == [
        each for each in selected("5", THOROUGH) if "test_b" in each
    ]


def test_those_of_one_dear_line_have_one_turn(monkeypatch):
    monkeypatch.setattr(turns, "DEAR", [("test_a.py", "test_1", 200), ("test_b.py", "", 100)])
    of_one_file = [each for each in THOROUGH if "test_b" in each]

    ran = [selected(str(turn), of_one_file) for turn in range(turns.TURNS)]

    assert list(filter(None, ran)) == [of_one_file]


def test_no_turn_has_much_more_of_the_dear_tests_than_the_others():
    seconds, of_lines = Counter(), turns.turns_by_cost(turns.DEAR)
    for file, words, cost in turns.DEAR:
        seconds[of_lines[f"tests/{file}", words]] += cost

    assert max(seconds.values()) < 1.2 * seconds.total() / turns.TURNS


def test_each_dear_line_names_what_is_there():
    for file, words, _ in turns.DEAR:
        text = (ROOT / "tests" / file).read_text(encoding="utf-8")
        assert words in RELEASES or words.strip("[]") in text, (file, words)


def test_all_run_without_the_option_and_none_with_none():
    assert selected(None, THOROUGH + USUAL) == THOROUGH + USUAL
    assert selected("none", THOROUGH + USUAL) == USUAL
