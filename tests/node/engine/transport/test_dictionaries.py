"""A stream's dictionary saves bytes, follows the data, and is trained rarely."""

import random

from stator_node.engine.transport.dictionaries import PERIOD_FRAMES, PERIODS_MAX, SAMPLES, Trainer
from support.engine.packed_links import Pair, item
from support.virtual_hosts import in_virtual_time

LATIN, GREEK = "eeettaaoinshrdlu ", "εεετταανισρκπμλω "


def notes(letters, count):
    """Each has a few random bytes, like the checksums of a write."""
    chance = random.Random(count)
    texts = ("".join(chance.choices(letters, k=150)).encode() for _ in range(count))
    return [item(0) + chance.randbytes(24) + each for each in texts]


def mean_bytes(pair, messages):
    return len(pair.send(7, *messages)) / len(messages)


@in_virtual_time
async def test_frames_are_smaller_with_a_dictionary():
    pair, messages = Pair(), notes(LATIN, 60)
    pair.send(7, *messages[:4])
    before = mean_bytes(pair, messages[4:SAMPLES])
    pair.send(7, *messages[SAMPLES:20])

    assert mean_bytes(pair, messages[20:]) < 0.92 * before


@in_virtual_time
async def test_a_stream_whose_data_changes_becomes_as_good_as_a_new_one():
    changed, new, greek = Pair(), Pair(), notes(GREEK, 3 * PERIOD_FRAMES)
    changed.send(7, *notes(LATIN, 2 * PERIOD_FRAMES))
    for pair in (changed, new):
        pair.send(7, *greek[:-40])

    assert mean_bytes(changed, greek[-40:]) < 1.03 * mean_bytes(new, greek[-40:])


def test_steady_data_is_rarely_trained_on():
    trainer, frames = Trainer(), item(0)
    trained = [count for count in range(1, 3_000) if trainer.note(frames, 100)]

    assert trained == [SAMPLES, 2 * SAMPLES + PERIODS_MAX * PERIOD_FRAMES]
