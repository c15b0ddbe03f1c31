"""DynamoDB's scores, exactly: elements have 32 bits, and sums are made in 64."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

from stator_core.model.tables.table import DistanceFunction

Vectors = NDArray[np.float32]
Numbers = NDArray[np.intp]  # of rows
Scores = NDArray[np.float64]

SCORE_MAX: Final = float(np.finfo(np.float32).max)
_TINY: Final = 1e-300  # less than the length of any vector but zero
CHUNK_ELEMENTS: Final = 1 << 16  # widened at a time, so that they stay in the CPU's cache


def unpacked(vectors: bytes, dimensions: int) -> Vectors:
    return np.frombuffer(vectors, "<f4").reshape(-1, dimensions)


def scores_of(
    distance: DistanceFunction, vectors: Vectors, rows: Numbers, query: Vectors
) -> Scores:
    """Return the scores of these rows. `query` holds one vector."""
    wide, step = query[0].astype(np.float64), max(1, CHUNK_ELEMENTS // query.size)
    if len(rows) <= step:
        return _scores(distance, vectors.take(rows, 0).astype(np.float64), wide)
    scores = np.empty(len(rows))
    for at in range(0, len(rows), step):
        chunk = vectors[rows[at : at + step]].astype(np.float64)
        scores[at : at + step] = _scores(distance, chunk, wide)
    return scores


def nearest(distance: DistanceFunction, scores: Scores, count: int) -> Numbers:
    """Return the positions of the `count` nearest scores, in no order. There must be more."""
    return np.argpartition(-scores if distance == "DOT_PRODUCT" else scores, count)[:count]


def of_length_one(vectors: Vectors) -> Vectors:
    """Scale the vectors to length one. A zero vector stays as it is."""
    wide = vectors.astype(np.float64)
    lengths = np.sqrt(_squares(wide))
    lengths[lengths == 0] = 1
    scaled: Vectors = (wide / lengths[:, None]).astype(np.float32)
    return scaled


def _scores(distance: DistanceFunction, chunk: Scores, query: Scores) -> Scores:
    # Row by row, since `@` would wake the threads of BLAS.
    if distance == "EUCLIDEAN":
        chunk -= query
        return np.minimum(np.sqrt(_squares(chunk)), SCORE_MAX)
    products: Scores = np.vecdot(chunk, query)
    if distance == "DOT_PRODUCT":
        return products.clip(-SCORE_MAX, SCORE_MAX)
    lengths = np.sqrt(_squares(chunk) * _squares(query))
    cosines: Scores = products / np.maximum(lengths, _TINY)  # A zero vector scores 1.
    return np.minimum(np.maximum(1 - cosines, 0), 2)


def _squares(vectors: Scores) -> Scores:
    squares: Scores = np.vecdot(vectors, vectors)
    return squares
