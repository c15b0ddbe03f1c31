"""What is kept of the user's variables."""

import pytest

from stator_node.testing.environments import for_server, without_proxy


@pytest.mark.parametrize(
    "given, hosts",
    [
        ({}, "127.0.0.1"),
        ({"NO_PROXY": "a"}, "a,127.0.0.1"),
        ({"NO_PROXY": "a", "no_proxy": "b"}, "b,127.0.0.1"),
        ({"no_proxy": "*"}, "*"),
    ],
)
def test_hosts_that_needed_no_proxy_still_need_none(given, hosts):
    assert without_proxy(given) == {"no_proxy": hosts, "NO_PROXY": hosts}


def test_a_server_gets_nothing_that_is_meant_for_a_real_one():
    names = "PATH", "STATOR_ANYTHING", "OTEL_EXPORTER_OTLP_ENDPOINT", "AWS_SESSION_TOKEN"

    assert for_server(dict.fromkeys(names, "x")) == {"PATH": "x"}
