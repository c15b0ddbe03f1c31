"""The sample items of a NoSQL Workbench model."""

from __future__ import annotations

from support.templates import EXAMPLES, read, refusal


def test_a_model_has_the_items_of_its_facets_and_a_wrong_one_is_named():
    text = (EXAMPLES / "workbench.json").read_text()

    assert read(text).tables[0].items[1]["Returned"] == {"BOOL": False}
    assert len(read(text.replace("LOAN#Ada", "TITLE#Emma")).tables[0].items) == 1
    said = refusal(text.replace('{"N": "1815"}', '{"S": "1815"}'))
    assert said.startswith("app/0.yaml, line 22: an item of Library: ")


def test_a_sample_item_that_is_too_large_is_refused_before_its_table_is_made():
    text = (EXAMPLES / "workbench.json").read_text()

    said = refusal(
        text.replace('{"N": "1815"}', f'{{"N": "1815"}}, "x": {{"S": "{"x" * 409_600}"}}')
    )

    assert "line 22: an item of Library: Item size has exceeded" in said
