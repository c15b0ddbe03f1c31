"""Credentials are read again each second, and the last good ones outlast a fault."""

import pytest

from stator_core.features.triggers.trigger import Target
from stator_node.cli import commands
from stator_node.features.triggers.renewed_target import RenewedTarget, kinesis_endpoint
from stator_node.features.triggers.targets.credentials import KEY_ID, SECRET
from stator_node.memory import ManualClock
from stator_node.roles.role import CannotStart


def test_each_outage_keeps_the_last_target_and_is_logged_once(caplog):
    clock, readings = ManualClock(), iter(["a", None, None, "b", None])

    def read():
        if url := next(readings):
            return Target(url)
        raise ValueError("no file")

    renewed, seen = RenewedTarget("--flag", read, clock.monotonic), ""
    for _ in range(10):
        seen += renewed.target().url
        clock.advance(0.5)

    assert seen == "aaaaaabbbb"
    assert caplog.messages == ["--flag keeps its last credentials: no file"] * 2


URL = "http://127.0.0.1:4567"


@pytest.fixture
def folder(tmp_path):
    (tmp_path / KEY_ID).write_text("id\n")
    (tmp_path / SECRET).write_text("hidden\n")
    return tmp_path


def test_changed_credentials_are_read_and_bad_ones_leave_the_last(folder, caplog):
    clock = ManualClock()
    endpoint = kinesis_endpoint(URL, folder, clock.monotonic)
    for secret in ("new", "two words", "two words"):
        (folder / SECRET).write_text(secret)
        clock.advance(1)
        assert endpoint.target().headers == {KEY_ID: "id", SECRET: "new"}

    assert caplog.text.count(f"{SECRET} is not one word") == 1 and "two words" not in caplog.text
    assert "new" not in repr(endpoint.target())


def test_without_a_folder_only_the_environment_is_asked(monkeypatch):
    monkeypatch.setenv(KEY_ID, "id")
    monkeypatch.delenv(SECRET, raising=False)
    with pytest.raises(CannotStart, match=f"there is no {SECRET} in the environment"):
        kinesis_endpoint(URL, None)

    monkeypatch.setenv(SECRET, "hidden")
    assert kinesis_endpoint(URL, None).target().headers[SECRET] == "hidden"


@pytest.mark.parametrize(
    "flag",
    [
        *(f"--kinesis-endpoint={URL}{rest}" for rest in ("/path", "?query", "00")),
        "--kinesis-endpoint=127.0.0.1:4567",
        "--kinesis-endpoint=http://user:password@127.0.0.1",
        "--kinesis-credentials=folder",
    ],
)
def test_wrong_flags_are_refused(flag, capsys):
    with pytest.raises(SystemExit):
        commands.parse(["local", flag])

    said = capsys.readouterr().err.splitlines()[-1]
    assert "--kinesis-endpoint" in said and "password" not in said
