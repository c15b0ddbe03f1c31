"""An override ends by itself, libraries stay quiet, and debug lines have a bounded rate."""

import asyncio
import logging
from contextlib import contextmanager

import pytest

from stator_node.cli.commands import parse
from stator_node.processes.local_zones import telemetry_flags
from stator_node.telemetry.log_level import (
    LINES_AT_ONCE,
    LINES_PER_SECOND,
    RESET,
    DebugRate,
    LogLevel,
)
from stator_node.telemetry.settings import settings_of
from support import virtual_time

OWN = logging.getLogger("stator_node.some")


@contextmanager
def own_log_level():
    """Afterwards the loggers are as they were."""
    before, level = logging.getLogger().level, LogLevel()
    try:
        yield level
    finally:
        level.start_at("info")
        logging.getLogger().setLevel(before)


def test_an_override_ends_by_itself_and_neither_a_repeat_nor_an_older_one_counts(caplog):
    async def run(level):
        level.start_at("warning")
        level.override(2, "debug", 60)
        await asyncio.sleep(59)
        level.override(2, "debug", 60)
        level.override(1, "error", 60)
        assert OWN.isEnabledFor(logging.DEBUG) and level.seconds_left() == pytest.approx(1)
        await asyncio.sleep(2)
        assert not OWN.isEnabledFor(logging.INFO) and level.seconds_left() is None
        level.override(3, "debug", 60)
        level.override(4, RESET, 60)
        assert level.level == "warning"

    with own_log_level() as level:
        virtual_time.run(run(level))
    ended = "the log level is warning again"
    assert caplog.messages == ["the log level is debug for 60 s", ended] * 2


def test_libraries_write_no_debug_lines_even_if_they_set_their_own_level(caplog):
    (eager := logging.getLogger("a library that sets its level")).setLevel(logging.DEBUG)
    with own_log_level() as level:
        level.start_at("debug")
        assert not logging.getLogger("botocore.endpoint").isEnabledFor(logging.DEBUG)
        eager.debug("a body")
        OWN.debug("ours")
    assert caplog.messages == ["ours"]


def test_a_flood_of_one_line_is_counted_and_hides_no_other():
    now = [0.0]
    rate = DebugRate(lambda: now[0])

    def lines(text, count, level=logging.DEBUG):
        made = (OWN.makeRecord(OWN.name, level, "", 0, text, (), None) for _ in range(count))
        return [each.getMessage() for each in made if rate.filter(each)]

    written = len(lines("flood", 500))
    assert written == pytest.approx(LINES_AT_ONCE, abs=1)
    assert lines("election", 1) == ["election"] and len(lines("flood", 200, logging.INFO)) == 200
    now[0] += 1
    later = lines("flood", 500)
    assert len(later) == pytest.approx(LINES_PER_SECOND, abs=1)
    assert later[:2] == [f"flood suppressed={500 - written}", "flood"]


def test_the_flag_goes_before_the_variable_and_reaches_the_zones():
    variable = {"STATOR_LOG_LEVEL": "WARNING"}
    assert settings_of(None, None, {}, variable).log_level == "warning"
    assert settings_of(None, None, {}, variable, log_level="error").log_level == "error"
    assert "--log-level=debug" in telemetry_flags(parse(["local", "--log-level=debug"]).telemetry)
    with pytest.raises(ValueError, match="STATOR_LOG_LEVEL is one of debug, info, warning, error"):
        settings_of(None, None, {}, {"STATOR_LOG_LEVEL": "loud"})
