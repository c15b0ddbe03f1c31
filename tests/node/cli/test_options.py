"""Flags that several commands have mean the same in each."""

from __future__ import annotations

from pathlib import Path

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.roles.settings import LocalSettings, NodeSettings

TLS = "--tls-certificate a --tls-key b --tls-authority c"


@pytest.mark.parametrize("command", ["local --zones 3", "node --folder f --cluster-id c --zone z"])
def test_certificates_are_found_from_wherever_a_process_is_started(command: str) -> None:
    settings = parse([*command.split(), *TLS.split()])
    assert isinstance(settings, LocalSettings | NodeSettings)
    here = Path.cwd()
    assert settings.tls == TlsFiles(here / "a", here / "b", here / "c")
    plain = parse(command.split())
    assert isinstance(plain, LocalSettings | NodeSettings)
    assert plain.tls is None
    named = parse([*command.split(), *TLS.split(), "--tls-peer-name=db.ours.svc"])
    assert isinstance(named, LocalSettings | NodeSettings)
    assert named.tls == TlsFiles(here / "a", here / "b", here / "c", "db.ours.svc")


@pytest.mark.parametrize("size,expected", [("512Mi", 2**29), ("1.5Gi", 3 * 2**29), ("2G", 2e9)])
def test_memory_is_written_as_kubernetes_writes_it(size: str, expected: int) -> None:
    for command in ("local", "node --folder f --cluster-id c --zone z"):
        assert parse([*command.split(), "--memory", size]).memory == expected


@pytest.mark.parametrize(
    "command",
    ["local", "node --folder f --cluster-id c --zone z", "gateway --cluster-id c --seeds a:1"],
)
def test_link_compression_follows_the_flag_and_then_the_environment(command, monkeypatch, capsys):
    assert parse(command.split()).link_compression is True
    monkeypatch.setenv("STATOR_LINK_COMPRESSION", "off")
    assert parse(command.split()).link_compression is False
    assert parse([*command.split(), "--link-compression=on"]).link_compression is True

    monkeypatch.setenv("STATOR_LINK_COMPRESSION", "no")
    with pytest.raises(SystemExit):
        parse(command.split())
    assert "must be on or off" in capsys.readouterr().err
