"""Why `stator supervisor` does not start. One that starts is tested in tests/cluster."""

import asyncio
from contextlib import closing
from dataclasses import replace

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.processes import supervisor
from stator_node.roles.role import CannotStart


def refusal(folder, **changes):
    settings = parse(["supervisor", f"--folder={folder}", "--cluster-id=c", "--seeds=unused:1"])
    with pytest.raises(CannotStart) as raised:
        asyncio.run(asyncio.wait_for(supervisor._serve(replace(settings, seeds=(), **changes)), 20))
    return str(raised.value)


def test_two_never_share_a_folder(tmp_path):
    with closing(DataFolder(tmp_path / "control", create=True, now=0.0)):
        assert "in use" in refusal(tmp_path)


def test_a_missing_secret_is_not_taken_for_damage_and_leaves_the_folder_free(tmp_path):
    lost = tmp_path / "lost"
    for changes in ({"tls": TlsFiles(lost, lost, lost)}, {"pool_key": lost}):
        said = refusal(tmp_path / "data", **changes)
        assert str(lost) in said and "control" not in said
