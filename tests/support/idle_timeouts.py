"""A run that gets only idle processors (`chrt --idle`) counts its timeouts in processor time.

CI runs the simulator so, beside the other tests. It may then wait for minutes without being hung.
"""

import os
import signal

import pytest


def is_idle():
    return hasattr(os, "SCHED_IDLE") and os.sched_getscheduler(0) == os.SCHED_IDLE


@pytest.hookimpl(optionalhook=True)
def pytest_timeout_set_timer(settings):
    if not is_idle():
        return None  # pytest-timeout sets its own.
    signal.signal(signal.SIGPROF, lambda *_: pytest.fail(f"{settings.timeout} s of a processor"))
    signal.setitimer(signal.ITIMER_PROF, settings.timeout)
    return True


@pytest.hookimpl(optionalhook=True)
def pytest_timeout_cancel_timer():
    if is_idle():
        signal.setitimer(signal.ITIMER_PROF, 0)
