"""Small limits, so that a few entries take a walk or a migration several steps."""

from __future__ import annotations

import pytest

from stator_node.features.encryption import entries, store, walk


@pytest.fixture
def small_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(walk, "FIRST_ENTRIES", 2)
    monkeypatch.setattr(walk, "ENTRIES_MAX", 8)
    monkeypatch.setattr(store, "MOVED_ENTRIES", 15)
    monkeypatch.setattr(entries, "COLLECTIONS_MAX", 4)
