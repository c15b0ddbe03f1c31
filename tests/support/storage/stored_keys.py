"""Stored keys of every kind of partition key, some of which have the same hash."""

from __future__ import annotations

from stator_core.model.keys.key_format import Layout
from stator_core.model.tables.table import KeyAttribute

END = b"\xff" * 9
S, N, B, R = (KeyAttribute(*each) for each in (("s", "S"), ("n", "N"), ("b", "B"), ("r", "S")))
TABLE = Layout(1, (S,), (R,))
ITEMS = [
    {"s": {"S": s}, "n": {"N": n}, "b": {"B": b}, "r": {"S": r}}
    for s, n, b in (
        ("hidden", "7", "AAE="),
        ("hidden\0", "-0.5", "AQ=="),
        ("\2hidden", "0", "/w=="),
    )
    for r in ("a", "a\0", "ab", "b", "c", "d", "e")
]


def keys_of(*layouts: Layout) -> list[bytes]:
    return sorted({layout.key(item) for layout in layouts for item in ITEMS})


# The last ones have an item's hash, and are other partition keys.
IN_ITEMS = keys_of(TABLE, Layout(2, (N,), ()), Layout(3, (B, S, N), (R, S)))
IN_ITEMS += [TABLE.key(ITEMS[0])[:12] + each for each in (b"", b"h", b"hidden", b"z\0\1a")]
