"""A pool's archive in its pods."""

import pytest

from samples.sample_backups import ARCHIVE
from samples.sample_pool import a_pool
from stator_node.cli.commands import parse
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.objects.supervisor import supervisor_deployment

FULL = ARCHIVE | {"endpoint": "http://127.0.0.1:9", "region": "r", "credentialsSecretName": "store"}


@pytest.mark.parametrize(
    "make", [supervisor_deployment, lambda pool: stateful_set(pool, "zone-1", 1)]
)
def test_the_command_finds_the_secrets_where_they_are_mounted_and_starts_without_them(make):
    spec = make(a_pool(archive=FULL))["spec"]["template"]["spec"]
    (container,) = spec["containers"]
    volumes = {each["name"]: each.get("secret") for each in spec["volumes"]}
    mounted = {each["mountPath"]: volumes.get(each["name"]) for each in container["volumeMounts"]}

    store = parse(container["args"]).store

    secrets = mounted[str(store.keys.parent)], mounted[str(store.credentials)]
    assert [each["secretName"] for each in secrets] == ["archive-keys", "store"]
    assert all(each["optional"] for each in secrets)
    assert (store.endpoint, store.region) == (FULL["endpoint"], "r")
    assert "--store-" not in str(make(a_pool(archive=ARCHIVE)))
    assert "archive" not in str(make(a_pool()))
