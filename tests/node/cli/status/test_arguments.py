"""The words of `stator status`."""

import pytest

from stator_node.cli.commands import parse


@pytest.mark.parametrize(
    "words, output", [("", "table"), ("--json", "json"), ("--output json", "json")]
)
def test_json_is_asked_for_in_either_way(words, output):
    assert parse(["status", *words.split()]).output == output
