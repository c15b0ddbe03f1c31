"""`stator log-level` against one process."""

from stator_node.cli import commands


def test_it_shows_changes_and_resets_the_level(start_stator, capsys):
    server = start_stator("--log-level=warning")

    def last_row(*words):
        assert commands.run(["log-level", *words, f"--endpoint-url={server.url}"]) == 0
        return capsys.readouterr().out.splitlines()[-1].split()[1:]

    assert last_row() == ["local", "warning"]
    assert " ".join(last_row("debug", "--minutes=120")) == "local debug warning in 2 h 0 min"
    assert last_row("reset") == ["local", "warning"]
