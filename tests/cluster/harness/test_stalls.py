"""What `support/machine/stalls.py` excuses, and what it does not."""

from __future__ import annotations

import time

import pytest

from support.history_clients import Response
from support.history_load import Client, Load
from support.machine.stalls import LOOK_SECONDS, Stalls, seconds_waited, storage_processes


def test_only_a_long_wait_of_a_known_process_is_a_stall():
    stalls, now = Stalls(), time.monotonic()
    for waited in ({1: 50.0}, {1: 50.1}, {1: 50.2, 2: 9.0}, {2: 9.1}):
        stalls.note(now := now + LOOK_SECONDS, waited)
    assert stalls.found == []

    stalls.note(now := now + LOOK_SECONDS, {2: 10.1})

    assert stalls.explain(now - 0.5, now - 0.4)
    assert stalls.explain(now + 0.5, now + 3)
    assert not stalls.explain(now - 3, now - 2)
    assert not stalls.explain(now + 2, now + 3)


def test_a_machine_that_stands_still_as_a_whole_is_a_stall():
    stalls, now = Stalls(), time.monotonic()
    stalls.note(now + 2, {})

    assert stalls.explain(now + 1, now + 1.1)


class Failing:
    def __init__(self, error):
        self._error = error

    def ask(self, *_):
        return Response("unknown", error=self._error)


@pytest.mark.parametrize("error", ["InternalServerError", "ServiceUnavailable", "TimeoutError"])
def test_a_stall_excuses_a_500_and_no_other_error(error, tmp_path):
    load, stalls = Load([], tmp_path, 1, table="History", pause_seconds=0), Stalls()
    Client(load, 0, Failing(error), seed=1).do("write", "key", "value")
    load.abandon()
    assert [each.error for each in load.failed_without(stalls)] == [error]

    stalls.note(time.monotonic() + 1, {})

    assert (load.failed_without(stalls) == []) == (error == "InternalServerError")


def test_the_storage_processes_of_a_cluster_are_found_and_measured(zones):
    pids = storage_processes(str(zones.data))

    assert sorted(pids) == sorted(zones.pid(f"zone-{number}") for number in (1, 2, 3))
    assert seconds_waited(pids).keys() == set(pids)
