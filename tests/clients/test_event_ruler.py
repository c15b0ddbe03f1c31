"""Filter patterns, as AWS's own matcher judges generated ones."""

import json
import random
import subprocess
from collections import Counter
from pathlib import Path

import pytest

from core.features.triggers.test_filters import MATCHING, OTHERS, RECORD, SEED, WRONG
from stator_core.features.triggers.filters import InvalidPattern, matcher
from support.machine.java import JAVA, NoJava, built_program

pytestmark = pytest.mark.long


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
