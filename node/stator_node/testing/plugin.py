"""The pytest plugin. Nothing starts until a test asks for `stator`."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Iterator

import pytest

from stator_node.testing import environments
from stator_node.testing.servers import Servers, Stator, StatorFailed

_FLAGS = "flags of `stator local` for the fixture `stator`, such as --strict"


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("stator_flags", _FLAGS, type="args")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", f"stator(*flags): more {_FLAGS}")


@pytest.fixture(scope="session")
def _stator_servers(pytestconfig: pytest.Config) -> Iterator[Servers]:
    with contextlib.closing(Servers(pytestconfig.rootpath)) as servers:
        yield servers


@pytest.fixture
def stator(request: pytest.FixtureRequest, _stator_servers: Servers) -> Iterator[Stator]:
    """An empty Stator, which boto3's new clients use: `url`, `grpc_address` and `environment`."""
    flags = list(request.config.getini("stator_flags"))
    for mark in reversed(list(request.node.iter_markers("stator"))):  # The nearest comes last.
        if mark.kwargs:
            pytest.fail('stator takes flags: @pytest.mark.stator("--zones=3")', pytrace=False)
        flags += map(str, mark.args)
    try:
        server = _stator_servers.start(flags)
    except StatorFailed as failure:
        raise pytest.fail.Exception(str(failure), pytrace=False) from None
    with pytest.MonkeyPatch.context() as patch:
        for name in environments.OVERRIDING:
            patch.delenv(name, raising=False)
        for name, value in (server.environment | environments.without_proxy(os.environ)).items():
            patch.setenv(name, value)
        # `boto3.client` keeps a session, with the profile and the key that it has found first.
        before = _replace_default_session(None)
        yield server
        _replace_default_session(before)
    try:
        log = _stator_servers.stop()
    except StatorFailed as failure:
        raise pytest.fail.Exception(str(failure), pytrace=False) from None
    request.node.add_report_section("teardown", "stator", log)


def _replace_default_session(session: object) -> object:
    """Replace boto3's default session, and return the one before.

    It does not import boto3, which a project need not have.
    """
    members = vars(sys.modules["boto3"]) if "boto3" in sys.modules else {}
    before, members["DEFAULT_SESSION"] = members.get("DEFAULT_SESSION"), session
    return before
