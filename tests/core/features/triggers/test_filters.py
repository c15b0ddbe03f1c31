"""Filter patterns: by examples, and as AWS's own matcher judges generated ones."""

import json
import random
import subprocess
from collections import Counter
from pathlib import Path

import pytest

from stator_core.features.triggers.filters import InvalidPattern, matcher
from support.java import JAVA, NoJava, built_program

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


class Generator:
    """Few names and values, so that many patterns match."""

    NAMES = ("a", "a", "b", "c", "a.b")
    TEXTS = ("", "x", "X", "xy", "yx", "xyx", "1", "é", "x*", "10.0.0.7")
    NUMBERS = (0, 1, 2, 2.5, -3, 1_800_000_000)

    def __init__(self, seed):
        self.chance = random.Random(seed)

    def some(self, make, least=1, most=2):
        return [make() for _ in range(self.chance.randint(least, most))]

    def text(self):
        return self.chance.choice(self.TEXTS)

    def number(self):
        return self.chance.choice(self.NUMBERS)

    def scalar(self):
        return self.chance.choice([self.text(), self.text(), self.number(), True, False, None])

    def record(self, depth=0):
        names = self.some(lambda: self.chance.choice(self.NAMES), 1, 4)
        return {name: self.value(depth) for name in names}

    def value(self, depth):
        below = lambda: self.record(depth + 1)
        makers = [self.scalar, self.scalar, lambda: self.some(self.scalar, 0, 3)]
        nested = [below, below, lambda: self.some(below, 0, 3)] if depth < 2 else []
        return self.chance.choice(makers + nested)()

    def alternative(self):
        pick, text, texts = self.chance.choice, self.text(), self.some(self.text)
        kind = pick(["prefix", "suffix", "equals-ignore-case"])
        stars = {"wildcard": pick(["*", "x*", "*x", "x*x", "*y*", "x\\*", "xy"])}
        low, high = sorted(self.chance.sample(self.NUMBERS, 2))
        return pick(
            [
                *(self.scalar(), self.scalar(), {"exists": True}, {"exists": False}),
                *({kind: text}, stars, {"cidr": pick(["10.0.0.0/24", "10.1.0.0/16"])}),
                {pick(["prefix", "suffix"]): {"equals-ignore-case": text}},
                {"anything-but": pick([text, texts, low, [low, high]])},
                {"anything-but": pick([{kind: text}, {kind: texts}, stars])},
                {"numeric": [pick(["<", "<=", "=", ">=", ">"]), low]},
                {"numeric": [pick([">", ">="]), low, pick(["<", "<="]), high]},
            ]
        )

    def pattern(self, depth=0):
        """As text, since it may have a name twice."""
        return f"{{{', '.join(self.some(lambda: self.member(depth)))}}}"

    def member(self, depth):
        name, kind = self.chance.choice(self.NAMES), self.chance.random() + depth / 4
        if kind < 0.15:
            return f'"$or": [{self.pattern(depth + 1)}, {self.pattern(depth + 1)}]'
        if kind < 0.55:
            return f'"{name}": {self.pattern(depth + 1)}'
        listed = self.some(self.alternative)
        if "wildcard" in str(listed) and "anything-but" in str(listed):
            del listed[1:]  # Beside a wildcard the judge loses matches that anything-but has alone.
        return f'"{name}": {json.dumps(listed)}'


def judged(pattern, records):
    try:
        matches = matcher((pattern,))
    except InvalidPattern:
        return "refused"
    return "".join(str(int(matches(each))) for each in records)


@pytest.mark.long
@pytest.mark.timeout(900)  # Maven may have to fetch it first.
def test_awss_event_ruler_agrees():
    try:
        built = built_program("event-ruler", Path(__file__).parent / "event_ruler" / "Judge.java")
    except NoJava as absent:  # Only on a developer's machine: `.ci/run` installs Java.
        pytest.skip(str(absent))
    made = Generator(SEED)
    cases = [(each, [RECORD]) for each in MATCHING + OTHERS + WRONG]
    cases += [(made.pattern(), made.some(made.record, 12, 12)) for _ in range(3000)]
    lines = "".join("\t".join([it, *map(json.dumps, records)]) + "\n" for it, records in cases)

    command = [*JAVA, "-cp", f"{built}:{built}/*", "Judge"]
    done = subprocess.run(command, input=lines, capture_output=True, text=True, check=True)

    said = done.stdout.split()
    different = [
        (pattern, theirs, ours, records)
        for (pattern, records), theirs in zip(cases, said, strict=True)
        if (ours := judged(pattern, records)) != theirs
    ]
    print(*sorted(different, key=lambda each: len(str(each)))[:5], sep="\n")
    assert len(different) == 0
    assert min(Counter("".join(said))[each] for each in "01") > 2500
