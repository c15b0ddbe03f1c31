"""What `stator console` takes, and what it refuses."""

from pathlib import Path

import pytest

from stator_node.cli.commands import parse
from stator_node.features.console.settings import ConsoleSettings


@pytest.fixture(autouse=True)
def no_endpoint(monkeypatch):
    for name in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_DYNAMODB"):
        monkeypatch.delenv(name, raising=False)


def test_it_is_for_the_local_server_unless_the_environment_names_another(monkeypatch):
    local = ConsoleSettings("127.0.0.1", 8003, "http://127.0.0.1:8000", "us-east-1")
    assert parse(["console"]) == local

    monkeypatch.setenv("AWS_ENDPOINT_URL", "https://pool.example/")
    assert parse(["console"]).endpoint == "https://pool.example"


def test_every_flag_reaches_the_settings():
    words = "--endpoint https://a:1 --endpoint-certificate c --region r --host [::1] --port 0"

    settings = parse(["console", *words.split(), "--allowed-host=A.b", "--with-parent"])

    assert settings == ConsoleSettings("::1", 0, "https://a:1", "r", ("a.b",), Path("c"), True)


@pytest.mark.parametrize(
    "word,said",
    [
        ("--endpoint=a:8000", "write https://HOST"),
        ("--endpoint=http://user:hidden@a", "write https://HOST"),
        ("--endpoint-certificate=c", "begins with https://"),
        ("--port=70000", "not a port"),
        ("--region=a/b", "no Region"),
        ("--allowed-host=a.example:443", "without scheme, port or wildcard"),
    ],
)
def test_a_wrong_word_is_explained(word, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(["console", word])

    complaint = capsys.readouterr().err
    assert (said in complaint, "hidden" in complaint) == (True, False)
