"""Which object store a server gets from its flags."""

import pytest

from stator_node.cli.commands import parse
from stator_node.features.backups.feature import Backups

NODE = ["node", "--folder=f", "--cluster-id=c", "--zone=z"]


def test_only_stator_local_has_an_archive_without_flags(tmp_path):
    store = parse(["local", f"--folder={tmp_path}"]).store

    assert (store.archive, store.makes_keys) == ((tmp_path / "archive").as_uri(), True)
    assert parse(NODE).store is None


def test_three_zones_pass_their_store_on_to_the_storage_processes():
    local = parse(["local", "--archive=s3://b/p", "--archive-keys=k", "--store-region=r"])

    assert local.store.region == "r"
    assert parse([*NODE, *Backups().node_flags(local)]).store == local.store


@pytest.mark.parametrize(
    "flags, said",
    [
        ("--archive-keys=k", "need --archive"),
        ("--archive=s3://b", "needs --archive-keys"),
        ("--archive=b --archive-keys=k", "b is none of s3://"),
        ("--archive=s3://b --archive-keys=k --store-endpoint=host", "begins with https://"),
    ],
)
def test_wrong_flags_are_refused(flags, said, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse([*NODE, *flags.split()])

    assert said in capsys.readouterr().err


def test_the_interval_comes_from_the_flag_or_else_from_the_environment(monkeypatch, capsys):
    for text, seconds in (("", None), ("3", 3)):
        monkeypatch.setenv("STATOR_ARCHIVE_INTERVAL_SECONDS", text)
        assert parse(["local"]).store.interval_seconds == seconds
        assert parse(["local", "--archive-interval=1"]).store.interval_seconds == 1
    for text in ("0", "6", "2.5", "2s"):
        monkeypatch.setenv("STATOR_ARCHIVE_INTERVAL_SECONDS", text)
        with pytest.raises(SystemExit, match="2"):
            parse(["local"])
        assert "whole seconds from 1 to 5" in capsys.readouterr().err
