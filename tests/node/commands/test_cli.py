"""The command line: wrong words are explained with exit code 2."""

from __future__ import annotations

import pytest

from stator_node.commands.cli import parse

SUPERVISOR = "supervisor --folder f --cluster-id c --seeds a:1"
TLS = "--tls-certificate a --tls-key b --tls-authority c"


def refusal(capsys: pytest.CaptureFixture[str], *words: str) -> str:
    with pytest.raises(SystemExit) as ended:
        parse(list(words))
    assert ended.value.code == 2
    return capsys.readouterr().err


@pytest.mark.parametrize(
    "words,explanation",
    [
        ("", "COMMAND"),
        ("serve", "serve"),
        ("verify", "folder"),
        ("local --port 65536", "65536 is not a port"),
        ("local --port -1", "port"),
        ("local --port http", "http"),
        ("local --ttl-round-seconds 0", "0 is no time to wait"),
        ("local --ttl-round-seconds nan", "nan is no time to wait"),
        ("local --memory 512", "512 is no size of memory"),
        ("local --memory much", "write 512Mi or 4Gi"),
        ("local --account 12", "twelve digits"),
        ("local --nothing", "--nothing"),
        ("local --zones 3 --no-sync", "--no-sync is for one process"),
        ("local --zones 3 --tls-certificate a --tls-key b", "go together"),
        ("node --folder f --cluster-id c --zone z --tls-authority a", "go together"),
        ("node --folder f --cluster-id c --zone z --tls-peer-name n", "--tls-peer-name needs"),
        (f"local {TLS}", "--zones 3"),
        (
            "supervisor --folder f --cluster-id c --seeds a:1 --tables-by-operator",
            "--operator-port",
        ),
    ],
)
def test_wrong_words_are_explained(
    capsys: pytest.CaptureFixture[str], words: str, explanation: str
) -> None:
    assert explanation in refusal(capsys, *words.split())
