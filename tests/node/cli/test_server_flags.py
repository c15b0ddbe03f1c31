"""Every command that asks a server finds it by the same flag, variables and default."""

import pytest

from stator_node.cli.commands import parse

ASKING = (
    *("hot", "cost", "check --status", "undelete", "purge Music", "recover", "smoke-test"),
    *("archive status", "rehearse Music", "regions status", "triggers", "upgrade status"),
    *("access explain dynamodb:Scan --user ada", "console", "status", "cluster status"),
)


def endpoint_of(words: str) -> str:
    settings = parse(words.split())
    return getattr(settings, "endpoint_url", None) or settings.endpoint


@pytest.mark.parametrize("command", ASKING)
def test_the_flag_comes_before_the_variables_and_those_before_the_default(
    command, monkeypatch, tmp_path
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("AWS_ENDPOINT_URL_DYNAMODB", raising=False)
    monkeypatch.delenv("AWS_ENDPOINT_URL", raising=False)
    assert endpoint_of(command) == "http://127.0.0.1:8000"
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://general")
    assert endpoint_of(command) == "http://general"
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", "http://specific")
    assert endpoint_of(command) == "http://specific"
    assert endpoint_of(f"{command} --endpoint-url http://given") == "http://given"


def test_a_wrong_url_is_not_repeated_because_it_may_have_a_password(capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(["hot", "--endpoint-url", "http://ada:hunter2@host"])

    said = capsys.readouterr().err
    assert "this is no endpoint" in said and "hunter2" not in said


def test_stator_cluster_prefers_a_cluster_in_the_default_folder(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", "http://elsewhere")
    assert parse(["cluster", "status", "--folder=data"]).endpoint_url is None
    assert parse(["cluster", "purge", "Music"]).endpoint_url is None

    (tmp_path / "data" / "control").mkdir(parents=True)

    assert parse(["cluster", "status"]).endpoint_url is None
    assert endpoint_of("cluster status --endpoint-url http://given") == "http://given"


@pytest.mark.parametrize(
    "words, advice",
    [
        ("finalize", "use `stator upgrade finalize`"),
        ("purge Music", "use `stator purge`"),
        ("drain zone-1", "it takes --folder"),
        ("status --folder data", "not allowed with"),
    ],
)
def test_an_action_that_cannot_use_the_endpoint_says_what_can(words, advice, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(["cluster", *words.split(), "--endpoint-url=http://given"])

    assert advice in capsys.readouterr().err
