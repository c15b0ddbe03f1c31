"""`stator local` reads its files before it makes anything."""

import pytest

from stator_node.cli import commands
from support.templates import table


@pytest.mark.parametrize(
    "flags, complaint",
    [
        ("--template missing.yaml", "missing.yaml"),
        ("--template things.yaml --seed Other=rows.json", "The templates have Things"),
        ("--template things.yaml --seed Things=rows.json", "rows.json"),
        ("--zones 3 --seed Things=rows.json", "Things"),
    ],
)
def test_a_wrong_file_ends_the_start_and_leaves_no_folder(
    flags, complaint, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "things.yaml").write_text(table())
    (tmp_path / "rows.json").write_text('[{"name": "without its key"}]')

    assert commands.run(["local", *flags.split()]) == 1

    assert complaint in capsys.readouterr().err
    assert {each.name for each in tmp_path.iterdir()} == {"things.yaml", "rows.json"}
