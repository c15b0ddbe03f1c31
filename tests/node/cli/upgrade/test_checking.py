"""`stator upgrade check` names what would refuse a migration, and changes nothing."""

import os

import pytest

from stator_node.cli import commands
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.storage.folder import locked
from support import forked
from support.storage.damaged_files import flip
from support.storage.earlier_folders import change_format, contents, recorded


@pytest.fixture
def check(capsys, tmp_path):
    def run(folder, *flags):
        changed_at = lambda: {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
        before = changed_at()
        code = commands.run(["upgrade", "check", f"--folder={folder}", *flags])
        assert changed_at() == before
        return code, capsys.readouterr().err.splitlines()

    return run


def test_it_needs_neither_the_lock_nor_the_right_to_write(check, tmp_path, monkeypatch):
    with locked(data := recorded(tmp_path)):
        monkeypatch.setattr(os, "access", lambda *_: False)
        assert check(data) == (0, [])


def test_it_takes_the_keys_of_the_server(check, tmp_path):
    data = recorded(tmp_path, "kept-one-process-encrypted")

    assert check(data) == (1, [f"stator: {data} is encrypted: name its key with --encryption-key"])
    assert check(data, f"--encryption-key={tmp_path / 'key'}") == (0, [])


def test_it_names_the_reason_of_each_directory(check, tmp_path):
    data = recorded(tmp_path, "three-zones")
    change_format(data / "node-1", format=6)
    flip(next((data / "node-2").glob("rocksdb/MANIFEST-*")), 20)

    code, (newer, damaged, foreign) = check(data, "--cluster-id=other")

    assert code == 1 and "node-1 has format 6" in newer and "this is cluster other" in foreign
    assert "node-2 cannot be migrated" in damaged and "MANIFEST" in damaged


def test_a_new_volume_has_nothing_to_migrate_and_a_foreign_one_is_refused(check, tmp_path):
    assert check(tmp_path / "absent", "--may-be-missing") == check(tmp_path) == (0, [])
    assert check(tmp_path / "mistyped")[0] == 1
    (tmp_path / "letters.txt").touch()
    assert check(tmp_path)[0] == 1


def test_it_names_a_line_of_the_access_keys_that_would_keep_gateways_from_starting(check, tmp_path):
    (keys := tmp_path / "keys").write_text("AKIAEXAMPLE0000000001 secret\n")
    assert check(tmp_path / "absent", "--may-be-missing", f"--access-keys={keys}") == (0, [])
    keys.write_text("AKIAEXAMPLE0000000001 secret\nthis is the key of the shop\n")

    code, (line,) = check(tmp_path / "absent", "--may-be-missing", f"--access-keys={keys}")

    assert code == 1 and "line 2" in line


@pytest.mark.long
def test_three_zones_migrate_only_with_the_pool_key_of_their_account(check, tmp_path):
    data = recorded(tmp_path, "workloads-three-zones")
    make_keys(other := tmp_path / "other")
    before = contents(data)

    started = forked.run("local", "--zones=3", f"--folder={data}", "--port=0", "--grpc-port=0")

    assert started.returncode == 1
    assert "name its file with --pool-key" in started.stdout + started.stderr
    assert contents(data) == before
    assert "name its file with --pool-key" in check(data)[1][0]
    assert "add it as a further line" in check(data, f"--pool-key={other}")[1][0]
    assert check(data, f"--pool-key={tmp_path / 'key-pool'}") == (0, [])
