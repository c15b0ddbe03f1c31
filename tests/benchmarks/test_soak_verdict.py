"""A soak fails on growth and on maintenance that did not happen, and on nothing else."""

from __future__ import annotations

import runpy
from types import SimpleNamespace

import pytest

from docs.pages import ROOT

# By its path, because the benchmarks' module names would hide directories of tests.
verdict = SimpleNamespace(**runpy.run_path(str(ROOT / "benchmarks" / "soak" / "verdict.py")))
GET = "CPU: GetItem, ms"
LEVEL, RISING = [100.0] * 30, [100.0 + 3 * day for day in range(30)]
FILLING = [100.0 + 10 * min(day, 15) for day in range(30)]
A_MONTH = {
    "feed_trim": 27_840,
    "shard_roll": 720,
    "scrub": 7_200,
    "archive_base": 60,
    "archive_compaction": 2_880,
    "metrics_minute": 43_200,
}


def failures(figures, zones=3, maintenance=A_MONTH, errors=()):
    figures = {verdict.CLIENT: LEVEL} | figures
    result = verdict.Result("a soak", zones, 86_400, 60, 360, 900, figures, maintenance, errors)
    return list(verdict.failures(result))


@pytest.mark.parametrize("name", ["tasks", GET, "control records", "archive objects"])
def test_a_figure_that_keeps_rising_fails(name):
    assert failures({name: LEVEL}) == []
    (failure,) = failures({name: RISING})
    assert failure.startswith(f"{name} has grown from 11")


def test_a_figure_may_rise_until_its_own_retention_is_full():
    assert failures({"disk, MB": FILLING}) == []
    assert failures({"tasks": FILLING}) == ["tasks has grown from 140 to 250"]
    assert failures({"disk, MB": [100.0 + 10 * day for day in range(30)]}) != []


def test_a_machine_that_slows_down_is_not_taken_for_age_and_hides_none():
    assert failures({GET: RISING, verdict.CLIENT: RISING}) == []
    assert failures({GET: LEVEL, verdict.CLIENT: RISING[::-1]}) != []


def test_a_short_soak_judges_counts_but_no_times():
    jump = [1.0, 1.0, 1.0, 2.0]
    found = failures({verdict.CLIENT: LEVEL[:4], GET: jump, "tasks": jump})
    assert found == ["tasks has grown from 1 to 2"]


@pytest.mark.parametrize("work", A_MONTH)
def test_a_soak_that_outran_the_maintenance_fails(work):
    (failure,) = failures({}, maintenance=A_MONTH | {work: A_MONTH[work] // 2})
    assert failure.startswith(f"{work} was due")


def test_one_process_needs_no_scrubs_and_a_logged_error_fails():
    assert failures({}, zones=1, maintenance=A_MONTH | {"scrub": 0}) == []
    assert failures({}, errors=["ERROR x"]) == ["the server has logged 1 errors, first: ERROR x"]
