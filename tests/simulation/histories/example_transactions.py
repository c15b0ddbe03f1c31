"""Small histories of transactions with their verdicts, and random ones, to test both checkers."""

from __future__ import annotations

import random

from simulation.histories.serializability import ABSENT, Step, Transaction, after


def history(*lines: str) -> list[Transaction]:
    """`"1 5: put x a 0, is y - 0"` is from 1 to 5. `?` never returns, and `-` is no value."""
    deeds = []
    for line in lines:
        times, told = line.split(":")
        invoked, returned = (None if each == "?" else int(each) for each in times.split())
        words = map(str.split, told.split(","))
        steps = tuple(Step(verb, key, value.strip("-"), int(n)) for verb, key, value, n in words)
        deeds.append(Transaction(line, steps, invoked, returned))
    return deeds


BOTH = "put x a 0, put y a 0"
RIGHT = {
    "old, then new": history(f"1 9: {BOTH}", "2 3: is x - 0", "4 5: is y a 0"),
    "an unknown one comes late": history(f"1 ?: {BOTH}", "2 3: is x - 0", "8 9: is y a 0"),
    "an unknown one never comes": history("1 ?: has x b 0, put x a 0", "2 3: is x - 0"),
    "one unknown needs another": history(
        "1 ?: has x a 0, put z b 0", f"2 ?: {BOTH}", "3 4: is z b 0"
    ),
    "equal times are concurrent": history(f"1 2: {BOTH}", "2 3: is x - 0"),
    "all is spent": history("1 2: put x a 3", "3 4: covers x - 3, add x b -3, is x b 0"),
}
WRONG = {
    "new, then old": history(f"1 9: {BOTH}", "2 3: is x a 0", "4 5: is y - 0"),
    "half is read": history(f"1 9: {BOTH}", "2 3: is x a 0, is y - 0"),
    "half of an unknown one": history(f"1 ?: {BOTH}", "2 3: is x a 0", "4 5: is y - 0"),
    "an unknown one comes early": history("1 2: is x a 0", f"3 ?: {BOTH}"),
    "write skew": history("1 9: has x - 0, put y a 0", "2 8: has y - 0, put x b 0"),
    "serializable, not strictly": history(f"1 2: {BOTH}", "3 4: is x - 0, is y - 0"),
    "counted twice": history("1 ?: add x a 1", "2 3: is x a 2"),
    "spent twice": history("1 2: put x a 3", *["3 4: covers x - 2, add x b -2"] * 2),
}


def drawn(seed: int, count: int) -> list[Transaction]:
    """What a store did that now and then loses a step, and has slow or dead clients."""
    chance = random.Random(seed)
    items, deeds = dict.fromkeys("xyz", ABSENT), []
    for number in range(count):
        read, *written = chance.sample("xyz", chance.randint(1, 3))
        steps = [Step("is", read, *items[read])]
        steps += [Step(chance.choice(("put", "add")), key, f"w{number}", 1) for key in written]
        items = after(steps[:-1] if chance.random() < 3 / count else steps, items)
        returned = number + chance.randrange(3) if chance.random() < 0.85 else None
        deeds.append(
            Transaction(f"w{number}", tuple(steps), number - chance.randrange(3), returned)
        )
    return deeds
