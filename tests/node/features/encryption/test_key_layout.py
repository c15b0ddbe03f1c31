"""Where the partition key ends in a stored key."""

from __future__ import annotations

import pytest

from stator_core.model.keys.key_format import Layout
from stator_node.features.encryption import key_layout
from support.storage.stored_keys import ITEMS, B, N, R, S


@pytest.mark.parametrize("hashed", [(S,), (N,), (B,), (N, S), (S, B, N, R)])
@pytest.mark.parametrize("index", [None, 9])
def test_the_partition_key_is_found_without_a_descriptor(hashed: tuple, index: int | None) -> None:
    layout = Layout(1, hashed, (R, S), index)
    for item in ITEMS:
        end = key_layout.partition_key_end("indexes" if index else "items", layout.key(item), 12)

        assert layout.key(item)[:end] == layout.collection([item[each.name] for each in hashed])
