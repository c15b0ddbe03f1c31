"""At idle priority a test may wait beyond its timeout, and may not compute beyond it."""

import signal
import time
from types import SimpleNamespace

import pytest

from support import idle_timeouts

SETTINGS = SimpleNamespace(timeout=0.1)


def compute(seconds):
    end = time.process_time() + seconds
    while time.process_time() < end:
        pass


def test_only_processor_time_counts(monkeypatch):
    monkeypatch.setattr(idle_timeouts, "is_idle", lambda: True)
    before = signal.getsignal(signal.SIGPROF)
    try:
        assert idle_timeouts.pytest_timeout_set_timer(SETTINGS)
        time.sleep(2 * SETTINGS.timeout)
        with pytest.raises(pytest.fail.Exception, match="of a processor"):
            compute(5)
    finally:
        idle_timeouts.pytest_timeout_cancel_timer()
        signal.signal(signal.SIGPROF, before)
