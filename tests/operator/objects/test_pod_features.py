"""A pool's archive and Region in its pods, and the Region's Service and policy."""

import pytest

from samples.sample_backups import ARCHIVE
from samples.sample_pool import a_pool
from samples.sample_regions import EU, REGION
from stator_node.cli.commands import parse
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.objects.supervisor import supervisor_deployment
from stator_operator.pools.planning.plan import common_children

FULL = ARCHIVE | {"endpoint": "http://127.0.0.1:9", "region": "r", "credentialsSecretName": "store"}


def storage(pool):
    return stateful_set(pool, "zone-1", 1)


@pytest.mark.parametrize("make", [supervisor_deployment, gateway_deployment, storage])
def test_every_command_knows_its_region_and_finds_the_certificate(make):
    spec = make(a_pool(region=REGION))["spec"]["template"]["spec"]
    (container,) = spec["containers"]
    volumes = {each["name"]: each.get("secret") for each in spec["volumes"]}
    mounted = {each["mountPath"]: volumes.get(each["name"]) for each in container["volumeMounts"]}

    regions = parse(container["args"]).regions

    secret = mounted[str(regions.tls)]
    assert (regions.own, secret["secretName"], secret["optional"]) == (EU, "region-tls", True)


def test_a_pool_without_a_region_has_nothing_of_it():
    assert "region" not in str(
        [storage(a_pool()), gateway_deployment(a_pool()), *common_children(a_pool(), 2)]
    )


def test_the_service_exposes_the_port_of_regions_alone_and_the_policy_lets_it_in():
    exposed = {"type": "LoadBalancer", "loadBalancerSourceRanges": ["10.0.0.0/8"]}
    wanted = exposed | {"annotations": {"scheme": "internal"}, "nodePort": 30_002}
    made = common_children(a_pool(region=REGION | {"service": wanted}), 2)
    found = {(each["kind"], each["metadata"]["name"]): each for each in made}
    service = found["Service", "default-region"]
    template = gateway_deployment(a_pool(region=REGION))["spec"]["template"]
    (container,) = template["spec"]["containers"]

    (port,) = service["spec"]["ports"]
    (target,) = [each for each in container["ports"] if each["name"] == port["targetPort"]]
    number = target["containerPort"]
    assert f"--region-port={number}" in container["args"]
    everybody = found["NetworkPolicy", "default-gateway"]["spec"]["ingress"][0]
    assert {"protocol": "TCP", "port": number} in everybody["ports"]
    assert service["spec"]["selector"].items() <= template["metadata"]["labels"].items()
    assert exposed.items() <= service["spec"].items()
    assert (service["metadata"]["annotations"], port["nodePort"]) == (wanted["annotations"], 30_002)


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
