"""A Trigger reaches only pods of its namespace, with a header that can be nothing more."""

import base64

import pytest

from resource_changes import an_object
from samples.sample_trigger import HEADER, SERVICE, trigger_spec
from stator_operator.backups.outcome import Blocked
from stator_operator.triggers.target import target_of


def target(of_service=SERVICE, value=b"Bearer s3cret\n", **spec):
    body = an_object("Trigger", trigger_spec(**{"header": HEADER} | spec))
    body["metadata"]["namespace"] = "shop"
    secret = value is not None and {"data": {"token": base64.b64encode(value).decode()}}
    return target_of(body, of_service and {"spec": of_service}, secret or None)


def test_the_url_is_the_services():
    assert target() == {
        "url": "http://handler.shop.svc:80/2015-03-31/functions/function/invocations",
        "protocol": "invoke",
        "timeout_seconds": 30,
        "headers": {"Authorization": "Bearer s3cret"},
    }
    assert target(protocol="CloudEvents")["url"] == "http://handler.shop.svc:80/"
    assert target(service={"name": "a", "port": 80, "path": "/b"})["url"].endswith("svc:80/b")


def named(name, **more):
    return {"service": {"name": name, "port": 80, **more}}


@pytest.mark.parametrize(
    "how, reason, words",
    [
        ({"of_service": None}, "ServiceUnknown", "no Service handler"),
        ({"of_service": SERVICE | {"type": "ExternalName"}}, "ServiceUnusable", "ExternalName"),
        ({"of_service": SERVICE | {"selector": {}}}, "ServiceUnusable", "no selector"),
        ({"of_service": SERVICE | {"clusterIP": "None"}}, "ServiceUnusable", "headless"),
        (named("handler", port=81), "ServiceUnusable", "one of [80]"),
        (named("handler", port=53), "ServiceUnusable", "no TCP port 53"),
        (named("a.example"), "InvalidSpec", "spec.service.name"),
        (named("handler", path="@a.example/"), "InvalidSpec", "spec.service.path"),
        ({"header": HEADER | {"name": "hOsT"}}, "InvalidSpec", "reserved"),
        ({"header": HEADER | {"name": "Content-Length"}}, "InvalidSpec", "reserved"),
        ({"header": HEADER | {"name": "A: b"}}, "InvalidSpec", "spec.header.name"),
        (
            {"header": HEADER | {"secretKeyRef": {"name": "a", "key": "b"}}},
            "SecretUnusable",
            "no entry b",
        ),
        ({"value": None}, "SecretUnusable", "no Secret handler"),
        ({"value": b"s3cret\r\nHost: a.example"}, "SecretUnusable", "one line"),
        ({"value": b"s3cret\xff"}, "SecretUnusable", "one line"),
        ({"value": b"s3cret" * 700}, "SecretUnusable", "one line"),
        ({"value": b"\n"}, "SecretUnusable", "one line"),
    ],
)
def test_what_could_lead_elsewhere_is_refused(how, reason, words):
    with pytest.raises(Blocked) as refused:
        target(**how)

    assert refused.value.reason == reason
    assert words in refused.value.message
    assert "s3cret" not in refused.value.message
