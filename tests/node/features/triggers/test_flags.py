"""`--function` and its companions, as people type them."""

from __future__ import annotations

import pytest

from stator_node.cli import commands
from stator_node.features.triggers.flags import FunctionSettings, targets_of
from stator_node.roles.settings import LocalSettings, SupervisorSettings

SUPERVISOR = ("supervisor", "--folder", "f", "--cluster-id", "c", "--seeds", "h:1")


def functions(*words: str) -> tuple[FunctionSettings, ...]:
    settings = commands.parse(list(words))
    assert isinstance(settings, LocalSettings | SupervisorSettings)
    return targets_of(settings).functions


@pytest.mark.parametrize("command", [("local",), SUPERVISOR])
def test_urls_are_bound_with_their_limits(command: tuple[str, ...]) -> None:
    flags = "--function", "a=http://h:1", "--function", " b-2 = HTTPS://[::1]/x?y=z\r"
    limits = "--function-timeout", "1.5", "--function-concurrency", "1"

    assert functions(*command) == ()
    assert functions(*command, *flags[:2]) == (FunctionSettings("a", 30, 64, "http://h:1"),)
    assert functions(*command, *flags, *limits)[1] == FunctionSettings(
        "b-2", 1.5, 1, "HTTPS://[::1]/x?y=z"
    )


@pytest.mark.parametrize("typed", ["src.my-app.run", "src/my-app.run", "./src/my-app.run"])
def test_a_handler_is_named_as_at_lambda(typed: str) -> None:
    assert functions("local", "--function", f"a={typed}", "--function", "b=runtime:9001") == (
        FunctionSettings("a", 30, 4, handler="src.my-app.run"),
        FunctionSettings("b", 30, 64, runtime_port=9001),
    )


@pytest.mark.parametrize("target", ["app.run", "runtime:9001"])
def test_a_supervisor_runs_no_code(target: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit, match="2"):
        functions(*SUPERVISOR, "--function", f"a={target}")

    assert "only `stator local`" in capsys.readouterr().err


@pytest.mark.long
@pytest.mark.parametrize(
    "words,said",
    [
        (["--function", "http://me:hush@h/?a=b"], "NAME=TARGET"),
        (["--function", "a="], "NAME=TARGET"),
        (["--function", "a b=http://h"], "NAME=TARGET"),
        (["--function", "a=http://h", "--function", "a=http://i"], "names a twice"),
        (["--function", "a=http://me:hush@h:port"], "://HOST"),
        (["--function", "a=http://"], "://HOST"),
        (["--function", "a=ftp://h"], "://HOST"),
        (["--function", "a=localhost:9000"], "://HOST"),
        (["--function", "a=http://h, b=http://i"], "://HOST"),
        (["--function", "a=app"], "MODULE.HANDLER"),
        (["--function", "a=app:run"], "MODULE.HANDLER"),
        (["--function", "a=../app.run"], "below the current directory"),
        (["--function", "a=me:hush@absent:app.run"], "the directory must exist"),
        (["--function", "a=app.py"], "without .py"),
        (["--function", "a=app.py.run"], "without .py"),
        (["--function", "a=runtime:0"], "from 1 to 65535"),
        (["--function-timeout", "3"], "need --function"),
        (["--function-timeout", "3s"], "no number of seconds"),
        (["--function-timeout", "nan"], "no number of seconds"),
        (["--function-timeout", "901"], "up to 900"),
        (["--function-concurrency", "0"], "from 1 to"),
    ],
)
def test_a_wrong_value_is_refused_without_showing_a_password(
    words: list[str], said: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit, match="2"):
        functions("local", *words)

    complaint = capsys.readouterr().err.splitlines()[-1]
    assert said in complaint
    assert "hush" not in complaint


def test_a_limit_for_all_processes_bounds_the_concurrency_of_each() -> None:
    flags = "--function=a=http://h:1", "--function=b=app.run", "--function-maximum-concurrency=2"

    assert functions("local", *flags) == (
        FunctionSettings("a", 30, 2, "http://h:1", limit=2),
        FunctionSettings("b", 30, 2, handler="app.run"),
    )


def test_a_folder_before_a_handler_is_the_root_of_its_code(tmp_path) -> None:
    assert functions("local", f"--function=a={tmp_path}:src/app.run") == (
        FunctionSettings("a", 30, 4, handler="src.app.run", folder=str(tmp_path)),
    )
