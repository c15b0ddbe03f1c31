"""A new service for each test."""

import pytest

from support.monitoring.cloudwatch_world import World


@pytest.fixture
def world():
    return World()
