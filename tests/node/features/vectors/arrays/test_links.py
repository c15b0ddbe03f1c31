"""The saved links of a graph have fixed bytes, and damage is noticed."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from stator_node.features.vectors.arrays import links

TWO_NODES = links.Links(
    np.array([7, 9], np.uint64),
    np.array([1, 2], np.int32),
    np.array([[first] + [-1] * 15 for first in (1, -1, 0, -1, -1)], np.int32),
    lost=3,
)


def test_the_bytes_of_version_1():
    rows_ = "".join(
        first + "ff" * 60 for first in ("01000000", "ff" * 4, "00" * 4, *["ff" * 4] * 2)
    )
    header = "010000001000000002000000000000000300000000000000"
    nodes = "070000000000000009000000000000000100000002000000"

    assert links.encode(TWO_NODES).hex() == "91aa7abcc8b0d306" + header + nodes + rows_


def test_every_cut_and_every_flipped_bit_is_noticed():
    whole = links.encode(TWO_NODES)
    for at in range(len(whole)):
        for damaged in (whole[:at], whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :]):
            with pytest.raises(links.LinksDamaged):
                links.decode(damaged)


@pytest.mark.parametrize("row, neighbour", [(0, 2), (0, -2), (4, 0)])
def test_a_link_that_leads_nowhere_is_refused_despite_its_checksum(row, neighbour):
    neighbours = TWO_NODES.neighbours.copy()
    neighbours[row, 0] = neighbour

    with pytest.raises(links.LinksDamaged, match="do not fit"):
        links.decode(links.encode(replace(TWO_NODES, neighbours=neighbours)))
