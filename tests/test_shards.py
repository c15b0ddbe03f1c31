"""The shards of `make test` run every file once, and one failure fails the run."""

import faulthandler
from pathlib import Path

import pytest

from support import shards

pytestmark = pytest.mark.long
NAMES = "abcdefgh"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    Path("pytest.ini").write_text(f'[pytest]\npythonpath = "{Path(__file__).parent}"\n')
    for name in NAMES:
        Path(f"test_{name}.py").write_text(f"def test(): open('ran', 'a').write({name!r})")


def test_every_file_runs_once():
    assert shards.run(3, []) == 0
    assert sorted(Path("ran").read_text()) == list(NAMES)


@pytest.mark.parametrize("shard", ["0/2", "1/2"])
@pytest.mark.parametrize("fault", ["assert False", "os.kill(os.getpid(), 9)"])
def test_a_shard_that_fails_or_dies_fails_the_run(shard, fault, capfd):
    hook = f"def pytest_runtest_call(item):\n if item.config.option.shard == {shard!r}: {fault}"
    Path("conftest.py").write_text(f"import os\n{hook}")

    assert shards.run(2, []) == 1
    assert capfd.readouterr().out.endswith("1 of 2 shards FAILED: see above\n")


def test_a_failure_is_explained_and_counts_even_if_it_passes_the_second_time(capfd):
    Path("test_a.py").write_text("def test(): assert 6 * 7 == len('abc')")
    Path("test_b.py").write_text(
        "import os\ndef test(): assert os.path.isdir('b') or os.mkdir('b')"
    )

    assert shards.run(1, ["test_a.py", "test_c.py"]) == 1
    assert "where 3 = len('abc')" in capfd.readouterr().out
    assert Path("ran").read_text() == "c"
    assert shards.run(1, ["test_b.py"]) == 1
    assert "1 passed" in capfd.readouterr().out


def test_a_test_that_hangs_ends_its_shard_and_is_named(monkeypatch, capfd):
    Path("test_a.py").write_text("import threading\ndef test_hangs(): threading.Event().wait()")
    monkeypatch.setattr(shards, "FIRST", [*shards.FIRST, "--hang-seconds=0.5"])

    assert shards.run(1, ["test_a.py"]) == 1
    assert "in test_hangs" in capfd.readouterr().err


def test_the_watchdog_is_not_renewed_for_each_test_but_after_a_failure(monkeypatch):
    renewals = []
    monkeypatch.setattr(faulthandler, "dump_traceback_later", lambda *_, **__: renewals.append(1))
    watchdog = shards.Watchdog(seconds=30_000, errors=2)

    watchdog.pytest_runtest_logstart()
    watchdog.pytest_runtest_logstart()
    assert len(renewals) == 1
    watchdog.pytest_exception_interact()
    watchdog.pytest_runtest_logstart()
    assert len(renewals) == 2


def test_a_shard_may_be_empty_but_not_all():
    assert shards.run(2, ["-k", "test_a.py"]) == 0
    assert shards.run(2, ["-k", "nothing"]) == shards.NO_TESTS
