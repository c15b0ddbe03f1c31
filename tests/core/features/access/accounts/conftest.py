"""An empty account for each test."""

import pytest

from support.access.accounts import (
    Iam,
)


@pytest.fixture
def iam():
    return Iam()
