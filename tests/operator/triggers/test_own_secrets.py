"""No field of a Trigger can name a Secret of a pool."""

import pytest

from stator_operator import naming
from stator_operator.backups.outcome import Blocked
from stator_operator.triggers import own_secrets

SPEC = {
    "archive": {"credentialsSecretName": "store", "keysSecretName": "archive"},
    "encryption": {"keysSecretName": "encryption"},
    "gateway": {"tlsSecretName": "https"},
    "region": {"tlsSecretName": "region"},
    "kinesis": {"credentialsSecretName": "kinesis"},
    "functions": [{"credentialsSecretName": "queue"}],
    "env": [{"valueFrom": {"secretKeyRef": {"name": "variables", "key": "password"}}}],
    "caBundle": {"secretName": "search", "key": "ca.crt"},
    "podLabels": {"secretKeyRef": "a label"},
}
POOLS = [{"metadata": {"name": "a"}, "spec": {}}, {"metadata": {"name": "b"}, "spec": SPEC}]
NAMED = "store", "archive", "encryption", "https", "region", "kinesis", "queue", "variables"
MADE = "b-tls", "b-authority", "b-access-keys", "b-pool-key"


def refusal(field, name, key="password", secret=None):
    members = {"secretKeyRef": {"name": name, "key": key}, "credentialsSecretName": name}
    (use,) = own_secrets.uses_of({field: members})
    try:
        own_secrets.check(use, secret, POOLS)
    except Blocked as refused:
        return f"{refused.reason}: {refused.message}"
    return ""


@pytest.mark.parametrize("field", ["header", "target", "onFailure"])
def test_every_secret_of_every_pool_is_refused(field):
    for name in (*NAMED, *MADE):
        said = f"Secret {name} has the pool's own credentials (StoragePool b): in spec.{field}."
        assert refusal(field, name).startswith(f"SecretUnusable: {said}")
    assert not refusal(field, "handler")


def test_the_keys_that_a_deleted_pool_has_left_are_refused():
    left = {"metadata": {"labels": naming.labels("gone", "security")}}

    assert "StoragePool gone" in refusal("header", "gone-pool-key", "keys", left)


@pytest.mark.parametrize("key", ["AWS_SECRET_ACCESS_KEY", "tls.key", ".dockerconfigjson"])
def test_a_private_key_is_no_header_whoever_owns_it(key):
    assert "never sent" in refusal("header", "of-a-user", key)


def test_where_a_pool_reads_one_entry_a_trigger_may_read_another():
    assert not refusal("header", "variables", "token")
    assert not refusal("target", "search")
