"""The JSON protocol of AWS's other services."""

from dataclasses import replace

import pytest

from stator_core.services import ServiceError
from stator_node.api.http.services.definitions import Service
from stator_node.api.http.services.dialect import JsonDialect

SHOP = Service("shop", {}, target="Shop", message_member="Message")


@pytest.mark.parametrize(
    "path, target, is_spoken",
    [(b"/", b"Shop.List", True), (b"/", b"Shops.List", False), (b"/a", b"Shop.List", False)],
)
def test_a_request_names_the_whole_target_at_the_root(path, target, is_spoken):
    assert JsonDialect(SHOP).is_spoken(path, {b"x-amz-target": target}, b"") is is_spoken


def test_an_empty_body_has_no_members():
    assert JsonDialect(SHOP).read(b"/", {b"x-amz-target": b"Shop.List"}, b"") == ("List", {})


@pytest.mark.parametrize(
    "version, status, header",
    [
        ("", 400, b""),
        ("2010", 404, b"x-amzn-query-error: Gone;Sender\r\n"),
        ("2010", 500, b"x-amzn-query-error: Gone;Receiver\r\n"),
    ],
)
def test_only_a_service_that_takes_forms_names_the_code_in_a_header(version, status, header):
    error = ServiceError("GoneFault", None, "Gone", status)

    answer = JsonDialect(replace(SHOP, version=version)).failure(error, b"id")

    assert (answer.status, answer.headers) == (status, header)
    assert answer.body == b'{"__type":"GoneFault","Message":"Gone"}'
