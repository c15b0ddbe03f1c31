"""An answer counts only if it is one of the question's options."""

import pytest

from stator_node.item_files.questions import Dialogue, Question

MARK = Question("mark", 3, "1,000 is ambiguous", {"point": "", "comma": ""})


@pytest.mark.parametrize(
    "answers, taken, is_open",
    [({}, "point", True), ({"mark": "other"}, "point", True), ({"mark": "comma"}, "comma", False)],
)
def test_a_question_keeps_its_first_line_and_is_open_until_it_is_answered(answers, taken, is_open):
    dialogue = Dialogue(answers)

    assert dialogue.ask(MARK) == dialogue.ask(MARK._replace(line=9)) == taken
    assert (dialogue.questions, dialogue.is_open) == ({"mark": MARK}, is_open)


@pytest.mark.parametrize("is_optional", [True, False])
def test_only_the_key_of_an_index_can_be_kept_in_another_case(is_optional):
    dialogue = Dialogue({f"case-{b'pk'.hex()}": "keep"})

    dialogue.ask_about_case(1, "PK", "pk", is_optional)

    assert dialogue.is_open != is_optional
