"""A directory that 0.3.0 has aged opens whole, in about the memory that a new one needs."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from released import story
from released.deployments import OneProcess
from released.known_faults.aged_directory import MINUTES, TABLES
from released.releases import unpack
from released.test_folders import records_of

PEAK_MEGABYTES_MAX = 200  # The release needs over 450 to open it.


@pytest.mark.long
def test_a_day_of_nested_trims_opens_in_little_memory(tmp_path):
    expected = unpack("0c4d3587", "aged-directory", tmp_path)
    with OneProcess(tmp_path, expected["now"]) as deployment:
        deployment.start(None)
        server = deployment.server

        for name in TABLES:
            assert story.items(server, name) == expected["items"][name]
            records = [each for shard in records_of(server, name) for each in shard]
            minutes = [int(each["dynamodb"]["NewImage"]["minute"]["N"]) for each in records]
            assert MINUTES < minutes[0] < MINUTES + 60
            assert minutes == list(range(minutes[0], 2 * MINUTES))
        status = Path(f"/proc/{server.process.pid}/status").read_text()
        assert int(re.search(r"VmHWM:\s*(\d+)", status)[1]) < PEAK_MEGABYTES_MAX * 1024
        deployment.stop()
        deployment.verify()
