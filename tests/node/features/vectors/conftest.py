"""Small limits, so that a few hundred vectors get a graph, without waiting for an idle core."""

from __future__ import annotations

import pytest

from stator_node.features.vectors import threads
from stator_node.features.vectors.arrays import parts


@pytest.fixture
def early_graphs(monkeypatch):
    monkeypatch.setattr(parts, "EXACT_ROWS", 100)
    monkeypatch.setattr(parts, "EXACT_BYTES", 0)
    monkeypatch.setattr(threads.Threads, "when_idle", lambda _, work: work())
