"""Parts are searched exactly where FAISS is not installed."""

from __future__ import annotations

import subprocess
import sys

import pytest


@pytest.mark.long
def test_without_faiss_no_graph_is_wanted_and_a_search_is_exact():
    program = """if True:
        import sys
        sys.modules["faiss"] = None
        import numpy as np
        from stator_core.model.tables.table import VectorDefinition
        from stator_core.model.values.vector import packed
        from stator_node.features.vectors.arrays import merging, parts

        definition, numbers = VectorDefinition("v", 1, "EUCLIDEAN"), np.arange(2000)
        facts = np.repeat(numbers.astype(np.uint64)[:, None], 4, axis=1)
        held = [parts.Part.of(numbers.astype(object), facts, numbers.astype(np.float32)[:, None])]
        parts.EXACT_BYTES = 0
        assert not merging.needs_graph(definition, held, is_at_rest=True)
        found, examined = parts.search(definition, held, parts.Wanted(packed("7.1"), 2))
        assert ([each.key for each in found], examined) == ([7, 8], 2000)
    """
    subprocess.run([sys.executable, "-c", program], check=True)
