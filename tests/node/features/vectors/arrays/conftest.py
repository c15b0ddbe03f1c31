"""Small limits, so that a few hundred vectors get a graph."""

from __future__ import annotations

import pytest

from stator_node.features.vectors.arrays import parts
from support.vector_indexes.vector_parts import FEW


@pytest.fixture(scope="module")
def small_limits():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(parts, "EXACT_ROWS", FEW)
        patch.setattr(parts, "EXACT_BYTES", 0)
        patch.setattr(parts, "ROWS_PER_BREADTH", 0)
        yield
