"""What a waiting command shows, on a terminal and in a log."""

import sys

import pytest

from stator_node.cli.backups.progress import CLEAR_LINE, StatusLine, duration


def job(percent, **more):
    return {"Percent": percent, "Items": 1000 * percent, "Bytes": percent << 24, **more}


def shown(capsys, *timed):
    """Standard error after these jobs, each at its second."""
    times = iter(seconds for seconds, _ in timed)
    line = StatusLine(lambda: next(times))
    for _, each in timed:
        line.show(each)
    line.clear()
    return capsys.readouterr().err


def test_a_log_gets_lines_with_the_rate_and_the_time_left(capsys):
    assert shown(capsys, (0, job(0)), (2, job(0)), (4, job(2))).splitlines() == [
        "stator: 0%, 0 items, 0 B",
        "stator: 2%, 2,000 items, 32.0 MB, 8.0 MB/s, 3:16 left",
    ]


def test_a_terminal_gets_one_bar_and_all_of_a_long_reason(capsys, monkeypatch):
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")
    waiting = job(50, Message="the store does not answer")
    drawn = shown(capsys, (0, job(0)), (10, job(50)), (11, waiting), (12, waiting))

    bars = drawn.split(CLEAR_LINE)
    assert bars[2] == "[##########..........] 50%, 50,000 items, 800.0 MB, 80.0 MB/s, 0:10 left"
    assert drawn.count("\n") == drawn.count("stator: the store does not answer\n") == 1
    assert max(map(len, bars)) == 79 and bars[-1] == ""


@pytest.mark.parametrize("last", [job(10), job(1)])
def test_nothing_is_promised_of_a_job_that_stands_or_has_begun_anew(capsys, last):
    lines = shown(capsys, (0, job(0)), (10, job(10)), (50, last)).splitlines()

    assert "left" in lines[1] and "/s" not in lines[2]


def test_long_times_have_hours():
    assert [*map(duration, (59.6, 3599, 90_060))] == ["1:00", "59:59", "25 h 1 min"]
