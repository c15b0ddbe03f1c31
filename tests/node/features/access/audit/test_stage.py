"""The sink that `--audit` names."""

import asyncio

import pytest

from stator_core.features.access.audit.records import Record
from stator_node.features.access.audit.stage import sink_of
from stator_node.roles.role import CannotStart


def test_a_dash_is_standard_output_and_no_file(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    record = Record(b'{"a":1}', 0, "id", "GetItem", "ann", [], None)

    asyncio.run(sink_of("-", None, dict, None).write([record]))

    assert (capfd.readouterr().out, [*tmp_path.iterdir()]) == ('{"a":1}\n', [])


def test_a_file_that_cannot_be_written_ends_the_start(tmp_path):
    with pytest.raises(CannotStart, match=r"--audit: .* cannot be written: Is a directory"):
        sink_of(str(tmp_path), None, dict, None)
