"""A log level for tests in this process, after which the loggers are as they were."""

import logging
from contextlib import contextmanager

from stator_node.telemetry.log_level import LogLevel


@contextmanager
def own_log_level():
    before, level = logging.getLogger().level, LogLevel()
    logging.disable(logging.NOTSET)  # `stator cluster` disables logs in the process that runs it.
    try:
        yield level
    finally:
        level.start_at("info")
        logging.getLogger().setLevel(before)
