"""YAML and JSON as people and their editors write them."""

from __future__ import annotations

import pytest

from stator_core.located import FileRefused, place_of
from stator_node.documents import documents

YAML = "a:\n  when: 2012-10-17\n  list:\n    - 0123\n    - no\n  none:\n"
JSON = '{\n\t"a": {"when": "2012-10-17",\n\t\t"list":\n["0123",\n"no"], "none": null}}'
BOMB = "a0: &a0 [x, x, x, x]\n" + "".join(
    f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}, *a{n}, *a{n}]\n" for n in range(20)
)
TOWER = "a0: &a0 x\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}]\n" for n in range(99))


@pytest.mark.parametrize(
    "data",
    [
        YAML.encode(),
        YAML.replace("\n", "\r\n").encode("utf-8-sig"),
        YAML.encode("utf-16"),
        YAML.replace("  ", "\xa0\xa0").replace(": ", ":\xa0").encode(),
        f"{YAML}---\n# nothing\n".encode(),
        JSON.encode(),
    ],
)
def test_scalars_stay_text_and_lines_are_known(data):
    (found,) = documents(data, "f")

    assert found == {"a": {"when": "2012-10-17", "list": ["0123", "no"], "none": None}}
    assert str(place_of(found, ["a", "list", 1, "further"])) == "f, line 5"


def test_aliases_and_merges_are_followed():
    (found,) = documents(b"a: &a {x: 1, y: 2}\nb: {<<: *a, y: 3}\nc: *a", "f")

    assert (found["b"], found["c"]) == ({"x": "1", "y": "3"}, found["a"])


@pytest.mark.parametrize(
    "text, words",
    [
        (" \n", "f: is empty"),
        ("a: 1\nb: 2\na: 3", "line 3: a is in line 1 already"),
        ("a:\n  Resource: *\n", r'line 2: write a \* in quotes: "\*"'),
        ("a:\n\tb: hush", "line 2: .*not by tabs"),
        ('{"a": "hush"\n"b": 1}', "line 2: neither YAML nor JSON"),
        ('a: 1\nb: "hush\n', "begins in line 2"),
        ("```yaml\na: 1", "line 1: take out the ```"),
        ('{\n// hush\n"a": 1}', "a comment begins with #"),
        ("a: *hush", "line 1: an alias without an anchor"),
        ("a: &a [*a]", "an alias without an anchor"),
        ("a: !hush", "line 1: a tag"),
        ("a: 1\nb: \0", "line 2: a control character"),
        ("[a]: 1", "a name is expected"),
        pytest.param("[" * 100_000, "line 1: .*nest", id="very deep"),
        pytest.param("[" * 40 + "]" * 40, "nested deeper", id="deep"),
        pytest.param(TOWER, "nested deeper", id="deep by aliases"),
        pytest.param(BOMB, "counting what aliases stand for", id="wide by aliases"),
    ],
)
def test_what_is_not_understood_is_refused_with_its_line_and_no_value(text, words):
    with pytest.raises(FileRefused, match=words) as refused:
        documents(text.encode(), "f")

    assert "hush" not in str(refused.value)


def test_what_is_invisible_at_the_ends_of_a_string_of_json_is_dropped():
    assert documents('{"\u200ba": "b\u200b"}'.encode(), "f") == [{"a": "b"}]


def test_a_long_run_of_no_break_spaces_is_passed_once():
    """A pattern that began anew at each of them would take an hour, and end at the timeout."""
    text = "x" + "\xa0" * 900_000 + "y"

    assert documents(f"a: {text}\n".encode(), "f") == [{"a": text}]
