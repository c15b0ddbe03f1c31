"""The words of `stator hot` and `stator cost`."""

import pytest

from stator_node.cli.commands import parse


def test_defaults_and_ranges_are_left_to_the_server():
    hot = parse(["hot", "--top", "9" * 9])

    assert (hot.subject, hot.minutes, hot.top) == (None, None, 999_999_999)
    assert (parse(["cost"]).window, parse(["cost", "--window", "15d"]).window) == (None, 1_296_000)


@pytest.mark.parametrize("count", ["-1", "1.5", "²", "", "9" * 10])
def test_a_count_that_no_request_can_carry_is_refused(count, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(["hot", f"--minutes={count}"])
    assert "is no small whole number" in capsys.readouterr().err
