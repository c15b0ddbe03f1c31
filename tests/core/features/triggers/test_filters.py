"""Filter patterns, by examples. tests/clients/test_event_ruler.py has generated ones."""

import json
import random

import pytest

from stator_core.features.triggers.filters import InvalidPattern, matcher

IMAGE = {
    "name": {"S": "Ann"},
    "empty": {"S": ""},
    "n": {"N": "42"},
    "yes": {"BOOL": True},
    "nothing": {"NULL": True},
    "tags": {"SS": ["a", "b"]},
    "user.id": {"S": "10.0.0.7"},
    "lines": {"L": [{"M": {"a": {"S": "1"}, "b": {"S": "2"}}}, {"M": {"a": {"S": "3"}}}]},
}
RECORD = {"eventName": "INSERT", "dynamodb": {"ApproximateCreationDateTime": 5, "NewImage": IMAGE}}
SEED = 29


def image(text):
    return f'{{"dynamodb": {{"NewImage": {{{text}}}}}}}'


MATCHING = [
    '{"eventName": ["MODIFY", "INSERT"]}',
    '{"dynamodb": {"ApproximateCreationDateTime": [{"numeric": [">", 1, "<=", 5]}]}}',
    '{"$or": [{"eventName": ["REMOVE"]}, {"dynamodb.NewImage.n.N": ["42"]}]}',
    '{"eventName": ["REMOVE"], "eventName": ["INSERT"]}',
    image('"name": {"S": [{"prefix": "A"}]}, "empty": {"S": [""]}'),
    image('"name": {"S": [{"suffix": {"equals-ignore-case": "NN"}}]}'),
    image('"name": {"S": [{"equals-ignore-case": "aNN"}]}'),
    image('"name": {"S": [{"anything-but": ["Bob", "Eve"]}]}'),
    image('"name": {"S": [{"wildcard": "A*n"}]}'),
    image('"name": {"S": [{"exists": true}]}'),
    image('"name": [{"exists": false}]'),
    image('"yes": {"BOOL": [true]}, "nothing": {"NULL": [true]}'),
    image('"tags": {"SS": ["b"]}'),
    image('"user.id": {"S": [{"cidr": "10.0.0.0/24"}]}'),
    image('"lines": {"L": {"M": {"a": {"S": ["1"]}, "b": {"S": ["2"]}}}}'),
]
OTHERS = [
    '{"dynamodb": {"NewImage.n.N": ["1"]}, "dynamodb": {"NewImage.name.S": ["Ann"]}}',
    image('"n": {"N": [42, "42.0", {"numeric": ["=", 42]}]}'),
    image('"name": [{"exists": true}]'),
    image('"yes": {"BOOL": ["true", 1]}'),
    image('"absent": {"S": [{"anything-but": "a"}, null]}'),
    image('"name": {"S": [{"wildcard": "An*nn"}]}'),
    image('"lines": {"L": {"M": {"a": {"S": ["3"]}, "b": {"S": ["2"]}}}}'),
    image('"lines": {"L": {"M": {"b": {"S": [{"exists": false}]}}}}'),
]
WRONG = [
    *("", "[]", "{}", "1", '{"a": {}}', '{"a": []}', '{"a": "b"}', '{"a": [[1]]}', '{"a": [NaN]}'),
    *('{"a": [{}]}', '{"a": [{"prefix": 1}]}', '{"a": [{"like": "b"}]}', '{"$or": [{"a": [1]}]}'),
    '{"a": [{"prefix": "a", "suffix": "b"}]}',
    '{"a": [{"exists": "true"}]}',
    '{"a": [{"anything-but": []}]}',
    '{"a": [{"anything-but": ["a", 1]}]}',
    '{"a": [{"anything-but": {"anything-but": "a"}}]}',
    '{"a": [{"anything-but": {"prefix": ""}}]}',
    '{"a": [{"numeric": [[], 1]}]}',
    '{"a": [{"numeric": ["<", 9, ">", 1]}]}',
    '{"a": [{"numeric": [">", 9, "<", 1]}]}',
    '{"a": [{"wildcard": "a**"}]}',
    '{"a": [{"cidr": "10.0.0.1"}]}',
]
TOO_MUCH = {
    "long": json.dumps({"a": ["b" * 4096]}),
    "lists": "[" * 4096,
    "objects": '{"a":' * 600 + "[1]" + "}" * 600,
    "dots": json.dumps({"a." * 2000: [1]}),
    "deep choices": '{"$or":[{"a":[1]},' * 190 + '{"a":[1]}' + "]}" * 190,
    "many choices": "{" + ",".join(['"$or":[{"a":[1]},{"b":[1]}]'] * 140) + "}",
}


@pytest.mark.parametrize("pattern", MATCHING + OTHERS)
def test_a_pattern_matches_or_not(pattern):
    assert matcher((pattern,))(RECORD) == (pattern in MATCHING)


def test_one_of_several_must_match_and_none_lets_all_pass():
    said = [matcher(tuple(each))(RECORD) for each in ([], OTHERS, [*OTHERS, MATCHING[0]])]

    assert said == [True, False, True]


@pytest.mark.parametrize("pattern", [*WRONG, *TOO_MUCH.values()], ids=[*WRONG, *TOO_MUCH])
def test_a_wrong_pattern_is_refused(pattern):
    with pytest.raises(InvalidPattern):
        matcher((pattern,))


def test_a_damaged_pattern_is_refused_or_can_be_used():
    chance, pieces = random.Random(SEED), [*'{}[]",:.*\\', "null", "1e999", '"$or"', "[]", "{}"]
    for _ in range(3000):
        pattern = chance.choice(MATCHING + OTHERS + WRONG)
        at = chance.randrange(len(pattern) + 1)
        damaged = pattern[:at] + chance.choice(pieces) + pattern[at + chance.randrange(4) :]
        try:
            matches = matcher((damaged,))
        except InvalidPattern:
            continue
        assert matches(RECORD) in (True, False)
