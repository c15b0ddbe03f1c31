"""A Trigger's URL leads to its namespace or where the pool allows, with its own credentials."""

import base64
from collections import defaultdict

import pytest

from resource_changes import an_object
from samples.sample_trigger import QUEUE, SERVICE, trigger_spec
from stator_operator.backups.outcome import Blocked
from stator_operator.triggers import urls

INDEX = "opensearch+http://search.shop.svc/orders"
ALLOWED = ["sqs+https://sqs.example/111122223333/", "s3://lake/changes", "sns+https://sns.example"]
POOL = {"allowedTargets": ALLOWED, "archive": {"credentialsSecretName": "archive"}}


def secret(**entries):
    return {"data": {name: base64.b64encode(it).decode() for name, it in entries.items()}}


FOUND = defaultdict(
    lambda: None,
    {
        ("Service", "search"): {"spec": SERVICE},
        ("Service", "alias"): {"spec": SERVICE | {"type": "ExternalName"}},
        ("Secret", "user"): secret(username=b"me", password=b"s3cret\n", other=b"s3cret"),
        ("Secret", "tls"): secret(**{"ca.crt": b"PEM", "tls.key": b"s3cret"}),
        ("Secret", "long"): secret(password=b"s3cret" * 700),
    },
)


def target(url=INDEX, pool=POOL, **more):
    body = an_object("Trigger", trigger_spec(target={"url": url, **more}))
    body["metadata"]["namespace"] = "shop"
    return urls.target_of(body, body["spec"]["target"], an_object("StoragePool", pool), FOUND)


def test_only_the_entries_that_a_target_knows_leave_their_secrets():
    assert target(credentialsSecretName="user", authoritySecretName="tls") == {
        "url": INDEX,
        "secrets": {"username": "me", "password": "s3cret", "ca.crt": "PEM"},
        "timeout_seconds": 30,
    }


@pytest.mark.parametrize("url", [QUEUE, "s3://lake/changes?seconds=1", "s3://lake/changes/a/"])
def test_the_pool_allows_a_url_and_all_below_it(url):
    assert target(url)["url"] == url


@pytest.mark.parametrize(
    "how, reason, words",
    [
        ({"url": QUEUE, "pool": {}}, "TargetNotAllowed", "3333/orders to spec.allowedTargets"),
        ({"url": "s3://lake/changes-2"}, "TargetNotAllowed", "allowedTargets"),
        ({"url": "s3://search.shop.svc/a"}, "TargetNotAllowed", "allowedTargets"),
        ({"url": "sns+https://sns.example.org/1/a"}, "TargetNotAllowed", "NAME.shop.svc"),
        ({"url": "sns+https://sns.example:444/1/a"}, "TargetNotAllowed", "NAME.shop.svc"),
        ({"url": INDEX.replace("shop", "other")}, "TargetNotAllowed", "NAME.shop.svc"),
        ({"url": INDEX.replace("svc", "svc.example")}, "TargetNotAllowed", "NAME.shop.svc"),
        ({"url": "s3://lake/changes/../a"}, "InvalidSpec", ".. in its path"),
        ({"url": "sqs+http://[1]/a"}, "InvalidSpec", "no IPv6 address"),
        ({"url": "s3://a", "pool": {"allowedTargets": ["s3://a"]}}, "NoArchive", "spec.archive"),
        ({"url": INDEX.replace("//search", "//alias")}, "ServiceUnusable", "ExternalName"),
        ({"url": INDEX.replace("http", "https")}, "ServiceUnusable", "no TCP port 443"),
        ({"credentialsSecretName": "absent"}, "SecretUnusable", "no Secret absent"),
        ({"credentialsSecretName": "long"}, "SecretUnusable", "4096 bytes"),
        ({"authoritySecretName": "user"}, "SecretUnusable", "no entry ca.crt"),
    ],
)
def test_what_is_not_allowed_or_of_no_use_is_refused(how, reason, words):
    with pytest.raises(Blocked) as refused:
        target(**how)

    assert refused.value.reason == reason
    assert words in refused.value.message
    assert "s3cret" not in refused.value.message
