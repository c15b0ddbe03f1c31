"""Servers of DAX's protocol without sockets."""

from __future__ import annotations

from contextlib import ExitStack, closing

import pytest

from support.cache.dax_gateway import Gateway


@pytest.fixture
def gateway_with():
    """Takes access keys, and limits by their names."""
    with ExitStack() as stack:
        yield lambda *keys, **limits: stack.enter_context(closing(Gateway(*keys, **limits)))


@pytest.fixture
def gateway(gateway_with):
    return gateway_with()
