"""Scores are those of a calculation by hand, to more than 32 bits."""

import numpy as np
import pytest

from stator_node.features.vectors.arrays import scores
from support.vectors import random_vectors, score_by_hand


@pytest.mark.parametrize("chunk", [8, 1_000])
@pytest.mark.parametrize("distance", ["COSINE", "DOT_PRODUCT", "EUCLIDEAN"])
def test_the_chosen_rows_are_scored_in_their_order_and_in_chunks_of_any_size(
    monkeypatch, distance, chunk
):
    monkeypatch.setattr(scores, "CHUNK_ELEMENTS", chunk)
    query, *vectors = *random_vectors(7, 4, seed=1).values(), [0] * 4
    rows = np.array([4, 0, 6, 2, 1])

    found = scores.scores_of(distance, np.float32(vectors), rows, np.float32([query]))

    assert list(found) == pytest.approx(
        [score_by_hand(distance, vectors[row], query) for row in rows], rel=1e-12
    )
