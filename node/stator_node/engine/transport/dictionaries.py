"""Trains zstd dictionaries on the frames of one stream (`compression.py`).

Without a dictionary, zstd builds and sends new Huffman and FSE tables for nearly every small block.
With one, it keeps using the dictionary's tables, even after the data has changed, and an unusual
block can replace them for good. So a stream gets a new dictionary when its compression ratio moves.

Invariants: a stream keeps at most SAMPLES * SAMPLE_BYTES_MAX here, and at least two periods lie
between two trainings, each of which takes about a millisecond.
"""

from __future__ import annotations

from typing import Final

import zstandard

DICTIONARY_BYTES: Final = 1024
SAMPLES: Final = 12
SAMPLE_BYTES_MAX: Final = 2048
PERIOD_FRAMES: Final = 64
PERIODS_MAX: Final = 32  # of one dictionary, because a small loss does not show in the ratio
RATIO_CHANGE_MAX: Final = 0.12


class Trainer:
    def __init__(self) -> None:
        self._samples: list[bytes] | None = []  # None: the present dictionary is good.
        self._frames = 0  # since the latest training
        self._first_ratio = 0.0  # of the period after it
        self._bytes_before = self._bytes_after = 0  # in this period

    def note(self, frames: bytes, packed_bytes: int) -> bytes | None:
        """Note what the stream has packed. Return a dictionary if it should begin anew with one."""
        samples = self._samples
        if samples is None:
            self._frames += 1
            self._bytes_before += len(frames)
            self._bytes_after += packed_bytes
            if self._frames % PERIOD_FRAMES == 0:
                self._end_period()
            return None
        samples.append(frames[:SAMPLE_BYTES_MAX])
        if len(samples) < SAMPLES:
            return None
        self._samples, self._frames = None, 0
        return _train(samples)

    def _end_period(self) -> None:
        ratio, periods = self._bytes_after / self._bytes_before, self._frames // PERIOD_FRAMES
        self._bytes_before = self._bytes_after = 0
        if periods == 1:
            self._first_ratio = ratio
        elif periods == PERIODS_MAX or abs(ratio / self._first_ratio - 1) > RATIO_CHANGE_MAX:
            self._samples = []


def _train(samples: list[bytes]) -> bytes | None:
    """All parameters are given, because zstd would otherwise try many."""
    try:
        dictionary = zstandard.train_dictionary(
            DICTIONARY_BYTES, [*samples], k=512, d=8, f=10, steps=1, split_point=1.0, level=1
        )
    except zstandard.ZstdError:
        return None
    return dictionary.as_bytes()
