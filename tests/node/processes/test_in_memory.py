"""`stator local --in-memory` leaves nothing behind, however it ends."""

from __future__ import annotations

from contextlib import closing

import pytest

from stator_node.cli import commands
from stator_node.processes import in_memory
from support import blackbox
from support.api.control_plane import table_body


def test_a_start_removes_abandoned_folders_and_no_others(tmp_path):
    abandoned, running, new = (tmp_path / f"{in_memory.PREFIX}{it * 12}" / "data" for it in "abc")
    (beginning := tmp_path / f"{in_memory.PREFIX}{'d' * 12}").mkdir()
    ((saved := abandoned.parent.with_suffix(".saved")) / "data").mkdir(parents=True)
    with in_memory.temporary(running):
        running.mkdir()
        abandoned.mkdir(parents=True)
        with in_memory.temporary(new):
            assert set(tmp_path.iterdir()) == {running.parent, new.parent, beginning, saved}
    assert set(tmp_path.iterdir()) == {beginning, saved}


def test_it_takes_no_folder(capsys):
    with pytest.raises(SystemExit):
        commands.parse(["local", "--in-memory", "--folder=kept"])
    assert "not allowed with" in capsys.readouterr().err


@pytest.mark.long
@pytest.mark.parametrize(
    "end, zones", [("stop", 1), ("kill", 1), pytest.param("kill", 3, marks=pytest.mark.thorough)]
)
def test_nothing_stays(tmp_path, end, zones):
    (temporary := tmp_path / "temporary").mkdir()
    server = blackbox.Stator(tmp_path, f"--zones={zones}")
    server.command[2:4] = ["--in-memory"]
    server.environment = {"TMPDIR": str(temporary)}
    try:
        with closing(blackbox.Connection(server.start().url)) as connection:
            assert connection.call("CreateTable", table_body()).error is None
        assert list(temporary.glob("*/data/**/FORMAT"))
    finally:
        getattr(server, end)()
    seconds = 20 if end == "kill" else 0.01
    blackbox.wait_for(lambda: not list(temporary.iterdir()) or None, "the removal", seconds)
    assert {each.name for each in tmp_path.iterdir()} == {"temporary", "log"}
