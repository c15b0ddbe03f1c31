"""The audit's file, and a pipe that nobody reads."""

from __future__ import annotations

import asyncio
import os

import pytest

from stator_core.features.access.audit.records import Record
from stator_node.features.access.audit.json_lines import OLDER_FILES, Lines, Output, RotatedFile


def test_files_are_rotated_and_the_oldest_goes(tmp_path):
    file = RotatedFile(tmp_path / "audit", bytes_max=6)
    for number in range(10, 40):
        file.append(b"%d\n" % number)

    assert len([*tmp_path.iterdir()]) == 1 + OLDER_FILES
    assert (tmp_path / "audit").read_text() == "38\n39\n"
    assert (tmp_path / "audit.7").read_text() == "24\n25\n"
    assert (tmp_path / "audit").stat().st_mode & 0o777 == 0o600


def test_half_a_line_spoils_no_other_and_a_deleted_file_is_begun_anew(tmp_path):
    path = tmp_path / "audit"
    path.write_text('{"ha')
    file = RotatedFile(path)

    file.append(b"1\n")
    assert path.read_text() == '{"ha\n1\n'
    path.unlink()
    file.append(b"2\n")
    assert path.read_text() == "2\n"


def test_a_file_has_one_writer(tmp_path):
    RotatedFile(tmp_path / "audit")

    with pytest.raises(OSError, match="another process"):
        RotatedFile(tmp_path / "audit")


def test_a_pipe_that_nobody_reads_does_not_hold_the_loop():
    reading, writing = os.pipe()
    line = b"x" * 2**21
    sink = Lines(Output(writing).append)

    async def story():
        waiting = asyncio.create_task(sink.write([Record(line, 0.0, "", "", "", [], None)]))
        await asyncio.sleep(0.01)
        assert not waiting.done()
        with os.fdopen(reading, "rb", 2**16) as reader:
            assert await asyncio.to_thread(reader.readline) == line + b"\n"
        await waiting

    asyncio.run(story())
    os.close(writing)
