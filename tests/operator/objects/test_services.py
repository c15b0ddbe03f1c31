"""How the Services are exposed, and what they tell proxies about their ports."""

import pytest

from samples.sample_cache import cache_body
from samples.sample_placement import LOAD_BALANCER
from samples.sample_pool import BODY, a_pool
from stator_operator.caches.children import other_children
from stator_operator.caches.object import cache_of
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.objects.services import gateway_service, storage_service


def with_gateway(**members):
    return a_pool(gateway=BODY["spec"]["gateway"] | members)


def by_port(service, member="appProtocol"):
    return {each["name"]: each.get(member) for each in service["spec"]["ports"]}


def test_a_load_balancer_exposes_only_the_gateways_and_changes_only_their_delay():
    pool = with_gateway(service=LOAD_BALANCER)

    service = gateway_service(pool)

    for name in ("type", "loadBalancerClass", "loadBalancerSourceRanges", "externalTrafficPolicy"):
        assert service["spec"][name] == LOAD_BALANCER[name]
    assert service["metadata"]["annotations"] == LOAD_BALANCER["annotations"]
    assert by_port(service, "nodePort") == {"http": 30_008, "grpc": None}
    assert "trafficDistribution" not in service["spec"]
    assert service["spec"]["sessionAffinity"] == "ClientIP"
    assert "sessionAffinity" not in gateway_service(a_pool())["spec"]
    assert other_children(cache_of(cache_body()), pool)[0]["spec"]["type"] == "ClusterIP"
    delayed = a_pool(gateway=BODY["spec"]["gateway"] | {"shutdownDelaySeconds": 30})
    assert gateway_deployment(pool) == gateway_deployment(delayed)


def test_further_names_are_in_the_certificate_once():
    pool = with_gateway(service={"dnsNames": ["localhost", "db.example.com"]})

    assert pool.certificate_names == (*a_pool().certificate_names, "db.example.com")


def test_the_gateways_ports_keep_their_names_under_tls_and_change_their_protocols():
    secure = with_gateway(tlsSecretName="default-tls")

    assert by_port(gateway_service(a_pool())) == {"http": "http", "grpc": "kubernetes.io/h2c"}
    assert by_port(gateway_service(secure)) == {"http": "https", "grpc": "https"}
    assert by_port(storage_service(secure)) == {"frames": "tcp"}


@pytest.mark.parametrize("enabled, dax, http", [(False, "tcp", "http"), (True, "tls", "https")])
def test_a_caches_protocols_follow_its_own_tls(enabled, dax, http):
    cache = cache_of(cache_body(tls={"enabled": enabled}))

    service = other_children(cache, with_gateway(tlsSecretName="default-tls"))[0]

    assert by_port(service) == {"dax": dax, "http": http}
