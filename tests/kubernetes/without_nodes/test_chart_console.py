"""The chart's console as helm renders it: it fits the command, and the pool's own objects."""

from __future__ import annotations

import pytest

from samples.sample_pool import a_pool
from stator_node.cli.commands import parse
from stator_operator.naming import gateway_name
from stator_operator.objects.network_policies import gateway_policy
from testbed.chart import NAMESPACE, ZONES, Helm, HelmFailed, the_one, values

ON = {"enabled": True}


@pytest.fixture(scope="module")
def render(helm, tmp_path_factory):
    return Helm(helm, tmp_path_factory.mktemp("helm")).render


def pod_of(objects):
    return the_one(objects, "Deployment", "-console")["spec"]["template"]


def test_there_is_none_unless_it_is_asked_for(render):
    assert [it for it in render(values()) if "console" in it["metadata"]["name"]] == []


def test_it_is_restricted_reached_by_its_service_and_let_in_by_the_gateways(render):
    objects = render(values(console=ON | {"allowedHosts": ["console.example"]}))
    pod, own = pod_of(objects), the_one(objects, "Deployment", "-operator")["spec"]["template"]
    (container,), (operator,) = pod["spec"]["containers"], own["spec"]["containers"]
    service, policy = (the_one(objects, it, "-console") for it in ("Service", "NetworkPolicy"))

    settings = parse(container["args"])

    assert settings.endpoint == f"http://{gateway_name('default')}.{NAMESPACE}.svc:8000"
    clients = gateway_policy(a_pool())["spec"]["ingress"][0]
    assert "from" not in clients and clients["ports"][0]["port"] == 8000
    names = {"console.example", f"{service['metadata']['name']}.{NAMESPACE}.svc"}
    assert names <= set(settings.allowed_hosts)
    assert service["spec"]["selector"] == pod["metadata"]["labels"]
    assert policy["spec"]["podSelector"]["matchLabels"] == pod["metadata"]["labels"]
    assert policy["spec"]["ingress"][0]["ports"][0]["port"] == settings.port
    assert container["ports"][0]["containerPort"] == settings.port
    assert pod["spec"]["securityContext"] == own["spec"]["securityContext"]
    assert container["securityContext"] == operator["securityContext"]
    assert container["resources"]["limits"]["memory"]
    assert pod["spec"]["automountServiceAccountToken"] is False


def test_it_has_the_pools_region_and_certificate_but_not_its_key(render):
    region = {"name": "eu-west-1", "tlsSecretName": "region"}
    spec = {"zones": list(ZONES), "gateway": {"tlsSecretName": "shown"}, "region": region}
    pod = pod_of(render(values(console=ON, pool={"spec": spec})))["spec"]
    (container,) = pod["containers"]

    settings = parse(container["args"])

    assert (settings.endpoint[:6], settings.region) == ("https:", "eu-west-1")
    assert (
        f"{container['volumeMounts'][1]['mountPath']}/tls.crt" == f"{settings.endpoint_certificate}"
    )
    only_certificate = [{"key": "tls.crt", "path": "tls.crt"}]
    assert pod["volumes"][1]["secret"] == {"secretName": "shown", "items": only_certificate}


def test_it_needs_the_charts_pool(render):
    with pytest.raises(HelmFailed, match="kubectl stator console"):
        render(values(console=ON, pool={"enabled": False}))
