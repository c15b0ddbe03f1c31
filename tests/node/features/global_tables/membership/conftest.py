"""The controller survives its bugs, so a test has to look for them in the log."""

import pytest


@pytest.fixture(autouse=True)
def no_bug_is_logged(caplog):
    yield
    assert [each.message for each in caplog.get_records("call") if each.exc_info] == []
