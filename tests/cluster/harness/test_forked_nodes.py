"""The tests' clusters start by forks (`support/forked_nodes.py`), and behave like any other."""

from pathlib import Path

from cluster.zones import ZONES
from support.forked import ROOM
from support.machine.process_tree import children_of


def is_forked(pid):
    return len(Path(f"/proc/{pid}/cmdline").read_bytes()) > len(ROOM)


def test_storage_processes_are_forked_at_first_and_new_interpreters_after_a_kill(zones):
    pids = [zones.pid(zone) for zone in ZONES]
    assert all(map(is_forked, pids))
    assert sorted(children_of(zones.process.pid, "\0stator_node\0node\0")) == sorted(pids)

    zones.wait_for_new_process(ZONES[0], zones.kill_node(ZONES[0]))

    assert not is_forked(zones.pid(ZONES[0]))
    assert f"the process of {ZONES[0]} ended (-9)" in zones.written
    assert zones.stop() == 0
    assert not any(Path(f"/proc/{pid}").exists() for pid in pids)
