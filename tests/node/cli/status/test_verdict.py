"""A verdict fits one screen, whatever is wrong, and its JSON has everything."""

import json

from stator_core.problems import Cause
from stator_node.cli.status.remedies import finding
from stator_node.cli.status.verdict import SCREEN_LINES, WIDTH, Verdict


def test_everything_wrong_at_once_fits_one_screen_and_is_all_in_the_json():
    found = [finding(it.value, f"{pod} {'x' * 900}") for it in Cause for pod in range(50)]
    verdict = Verdict.of("it", {"storage": "a line"}, [finding("Denied", "no"), *found])

    text = verdict.to_text()

    assert len(text.splitlines()) <= SCREEN_LINES and max(map(len, text.splitlines())) <= WIDTH
    assert text.startswith("It is NOT WELL.") and "and 47 more" in text
    assert all(each.value in text for each in Cause)
    assert verdict.findings[-1].name == "Denied"
    assert Verdict.from_json(json.loads(json.dumps(verdict.to_json()))) == verdict


def test_a_terminal_obeys_nothing_that_a_server_has_sent():
    text = Verdict.of("it", {"a": "\x1b[2J"}, [finding("\x07", "one\n\x1b[31mtwo")]).to_text()

    assert text.replace("\n", "").isprintable()
    assert r"one\n\x1b[31mtwo" in text
