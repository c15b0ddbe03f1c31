"""What Regions of one format level must agree on, and the endpoints that people give them."""

import pytest

from stator_node.features.global_tables.links.protocol import Call, address_of, certified_name


def test_the_numbers_of_calls_and_the_name_in_certificates_never_change():
    assert (Call.BATCH, Call.MESSAGE, Call.CLIENT) == (1, 2, 3)
    assert certified_name("eu-west-2") == "eu-west-2.region.stator"


def test_an_address_of_ipv6_loses_its_brackets():
    address = address_of("[::1]:65535")

    assert (address.host, address.port) == ("::1", 65535)


@pytest.mark.parametrize("text", ["host", ":1", "host:", "host:0", "host:65536", "host:-1"])
def test_an_endpoint_needs_a_host_and_a_port(text):
    with pytest.raises(ValueError, match="is no HOST:PORT"):
        address_of(text)
