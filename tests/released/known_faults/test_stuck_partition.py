"""Partitions that a release left stuck (`stuck_partition.py`) go on in today's code."""

from __future__ import annotations

import re

import pytest

from released.known_faults.stuck_partition import RELEASE
from released.releases import unpack


@pytest.mark.long
def test_the_directories_hold_nothing_of_a_machine(tmp_path):
    unpack(RELEASE, "stuck-partition", tmp_path)

    files = [path for path in tmp_path.rglob("*") if path.is_file()]
    content = b"".join(path.read_bytes().replace(b"0" * 129, b"") for path in files)
    assert re.findall(rb"/(?:tmp|var|root|home|work)/\w+", content) == []
    assert set(re.findall(rb'(?:host\.identity|"pod":")([a-z]{1,8})', content)) == {b"released"}
