"""`stator cost` joins pages, and tells a wrong price file before it asks anybody."""

from __future__ import annotations

import pytest

from stator_node.cli import commands
from stator_node.cli.usage.actions import all_costs
from stator_node.features.capacity.cost.price_file import SHIPPED
from support.blackbox import free_port


def test_the_pages_of_an_estimate_become_one_answer():
    pages = {
        None: {"Tables": ["a"], "LastEvaluatedTableName": "a"},
        "a": {"Tables": [], "LastEvaluatedTableName": "b"},
        "b": {"Tables": ["c"]},
    }

    def call(_, asked):
        assert (asked["WindowSeconds"], asked["Prices"]) == (7_200, SHIPPED.read_text())
        return pages[asked.get("ExclusiveStartTableName")]

    settings = commands.parse(["cost", "--window", "2h", "--prices", str(SHIPPED)])

    assert all_costs(settings, call) == {"Tables": ["a", "c"]}


@pytest.mark.parametrize("command", ["cost", "local"])
def test_a_wrong_price_file_ends_the_command_with_its_line(command, tmp_path, capsys):
    file = tmp_path / "prices.toml"
    file.write_text(SHIPPED.read_text().replace("0.125", "0,125"))
    place = {
        "cost": [f"--endpoint-url=http://127.0.0.1:{free_port()}"],
        "local": [f"--folder={tmp_path}", "--port=0", "--grpc-port=0"],
    }

    assert commands.run([command, *place[command], "--prices", str(file)]) == 1
    assert f"{file}, line 10: " in capsys.readouterr().err


@pytest.mark.long
def test_a_server_with_keys_is_asked_though_the_environment_names_no_region(
    start_stator, tmp_path, monkeypatch
):
    (tmp_path / "keys").write_text("AKIDEXAMPLE secret\n")
    server = start_stator(f"--access-keys={tmp_path}/keys")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "AKIDEXAMPLE")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "secret")
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)

    assert commands.run(["cost", f"--endpoint-url={server.url}"]) == 0
