"""A new service for each test."""

import pytest

from support.monitoring.cloudwatch_world import InMemoryCloudWatch


@pytest.fixture
def world():
    return InMemoryCloudWatch()
