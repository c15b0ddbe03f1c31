"""A worker does not outlive its node, and the node's next start finds nothing of it."""

import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest
import uvloop

from stator_node.engine.storage.worker.worker_walks import SCRATCH
from support.blackbox import wait_for
from support.storage.worker_jobs import walker_in

# Its worker stops itself, so that only the kernel can end it. It ignores the SIGHUP that a stopped
# orphan gets.
NODE = """
import pathlib, signal, sys, uvloop
from support.storage.worker_jobs import listing, walker_in
async def main(folder):
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    with walker_in(folder / "data") as walker:
        await walker.recent(listing(signal.SIGSTOP, folder / "pid"))
uvloop.run(main(pathlib.Path(sys.argv[1])))
"""


def state_of(pid):
    with suppress(FileNotFoundError, ProcessLookupError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    return "Z"


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere it ends at its next message")
def test_a_worker_has_its_nodes_oom_score_and_ends_when_the_node_is_killed(tmp_path):
    pid_file, variables = tmp_path / "pid", os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
    node = subprocess.Popen([sys.executable, "-c", NODE, tmp_path], env=variables)
    try:
        pid = wait_for(lambda: (pid_file.exists() and pid_file.read_text()) or None, "a worker", 90)
        wait_for(lambda: state_of(pid) == "T" or None, "the worker stops")
        # Kubernetes has the kernel kill a whole container with the process that it chooses.
        scores = [Path(f"/proc/{each}/oom_score_adj").read_text() for each in (pid, node.pid)]
        assert scores[0] == scores[1]
    finally:
        node.kill()
        node.wait()

    wait_for(lambda: state_of(pid) in "ZX" or None, "the worker ends")
    assert not (tmp_path / "data" / SCRATCH).exists()


def test_a_start_removes_what_a_worker_was_killed_in(tmp_path):
    async def start():
        with walker_in(tmp_path):
            pass

    uvloop.run(start())
    (tmp_path / SCRATCH).mkdir()
    (tmp_path / SCRATCH / "LOG").write_text("RocksDB")
    uvloop.run(start())

    assert not (tmp_path / SCRATCH).exists()
