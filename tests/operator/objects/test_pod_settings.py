"""What a pool adds to all its pods and Services: identity, variables, authorities, families."""

from __future__ import annotations

import http.server
import ssl
import subprocess
import sys
import threading

import pytest

from samples.sample_pool import a_pool
from stator_node.cli import commands
from stator_operator.objects.gateway_deployment import gateway_deployment
from stator_operator.objects.pod import CA_BUNDLE_PATH, TRUST_VARIABLES
from stator_operator.objects.stateful_set import stateful_set
from stator_operator.objects.supervisor import supervisor_deployment
from stator_operator.pools.planning.plan import common_children
from support.machine.certificates import Authority

WORKLOADS = [
    gateway_deployment,
    supervisor_deployment,
    lambda pool: stateful_set(pool, "zone-1", 1),
]
EVICTABLE = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
ARCHIVE = {"url": "s3://bucket", "keysSecretName": "keys"}
FROM_SECRET = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}


@pytest.mark.parametrize("make", WORKLOADS)
def test_every_pod_gets_the_account_labels_annotations_and_variables(make):
    own = {"name": "OTEL_RESOURCE_ATTRIBUTES", "value": "team=music"}
    pool = a_pool(
        serviceAccountName="backups",
        podLabels={"azure.workload.identity/use": "true"},
        podAnnotations={"a": "b"},
        env=[FROM_SECRET, own],
        telemetry={"otlpEndpoint": "http://[::1]:4318"},
    )

    made, plain = make(pool)["spec"], make(a_pool())["spec"]

    metadata, spec = made["template"]["metadata"], made["template"]["spec"]
    assert metadata["labels"] == plain["template"]["metadata"]["labels"] | pool.pod_options.labels
    assert metadata["annotations"] == plain["template"]["metadata"]["annotations"] | {"a": "b"}
    assert made["selector"] == plain["selector"]
    assert (spec["serviceAccountName"], spec["automountServiceAccountToken"]) == ("backups", False)
    variables = spec["containers"][0]["env"]
    assert FROM_SECRET in variables
    assert [each for each in variables if each["name"] == own["name"]] == [own]


@pytest.mark.parametrize(
    "make, names", list(zip(WORKLOADS, ["tmp", "tmp,kms,data", "tmp,kms"], strict=True))
)
def test_no_local_volume_keeps_the_cluster_autoscaler_from_removing_a_node(make, names):
    template = make(a_pool(encryption={"kmsSocketName": "kms.sock"}))["spec"]["template"]
    assert template["metadata"]["annotations"][EVICTABLE] == names

    template = make(a_pool(podAnnotations={EVICTABLE: "tmp,sidecar"}))["spec"]["template"]
    assert template["metadata"]["annotations"][EVICTABLE] == "tmp,sidecar"


@pytest.mark.parametrize(
    "given, seconds",
    [
        ({}, 2),
        ({"service": {"type": "LoadBalancer"}}, 30),
        ({"service": {"type": "LoadBalancer"}, "shutdownDelaySeconds": 180}, 180),
    ],
)
def test_a_gateway_serves_until_its_load_balancer_has_let_go_and_then_has_time_to_end(
    given, seconds
):
    pool = a_pool(gateway={"replicas": 2, "resources": {}, **given})
    pod = gateway_deployment(pool)["spec"]["template"]["spec"]

    assert pod["containers"][0]["lifecycle"]["preStop"] == {"sleep": {"seconds": seconds}}
    assert pod["terminationGracePeriodSeconds"] == seconds + 28


def test_supervisors_get_the_resources_of_the_spec():
    given = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "2", "memory": "2Gi"}}
    pod = supervisor_deployment(a_pool(supervisor={"resources": given}))["spec"]["template"]["spec"]

    assert pod["containers"][0]["resources"] == given


@pytest.mark.parametrize("make", WORKLOADS)
@pytest.mark.parametrize("kind, member", [("configMap", "name"), ("secret", "secretName")])
def test_the_authorities_lie_where_the_variable_says(make, kind, member):
    spec = make(a_pool(caBundle={f"{kind}Name": "ours", "key": "all.pem"}))["spec"]["template"][
        "spec"
    ]

    (container,) = spec["containers"]
    (mount,) = (each for each in container["volumeMounts"] if each["mountPath"] == CA_BUNDLE_PATH)
    (source,) = (each[kind] for each in spec["volumes"] if each["name"] == mount["name"])
    (item,) = source["items"]
    assert (source[member], item["key"]) == ("ours", "all.pem")
    assert {"name": "SSL_CERT_FILE", "value": f"{CA_BUNDLE_PATH}/{item['path']}"} in container[
        "env"
    ]


def test_two_families_are_for_clients_and_regions_and_peers_have_one_address():
    region = {"name": "eu-1", "tlsSecretName": "tls", "service": {"type": "ClusterIP"}}
    pool = a_pool(ipFamilyPolicy="PreferDualStack", region=region)

    services = [each for each in common_children(pool, 2) if each["kind"] == "Service"]

    dual = [each["metadata"]["name"] for each in services if "ipFamilyPolicy" in each["spec"]]
    assert dual == ["default-gateway", "default-region"]
    for make in WORKLOADS:
        assert "--host=0.0.0.0" in make(pool)["spec"]["template"]["spec"]["containers"][0]["args"]


FETCH = """
import sys, obstore.store
config = {"access_key_id": "a", "secret_access_key": "b", "region": "r", "endpoint": sys.argv[1]}
obstore.store.S3Store("bucket", config=config, retry_config={"max_retries": 0}).delete("key")
"""


class Store(http.server.BaseHTTPRequestHandler):
    def do_DELETE(self):
        self.send_response(204)
        self.end_headers()

    def do_POST(self):
        answer = b"<DeleteResult><Deleted><Key>key</Key></Deleted></DeleteResult>"
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)


@pytest.mark.long
def test_the_stores_client_trusts_the_bundle_and_the_images_authorities(tmp_path):
    (tmp_path / "image").mkdir()
    private, public = Authority(tmp_path, "private"), Authority(tmp_path / "image", "public")
    places = {"SSL_CERT_FILE": private.certificate, "SSL_CERT_DIR": tmp_path / "image"}
    variables = {name: str(places[name]) for name in TRUST_VARIABLES}

    def is_trusted(authority):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.sign("store"))
        with http.server.HTTPServer(("127.0.0.1", 0), Store) as server:
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            words = [sys.executable, "-c", FETCH, f"https://127.0.0.1:{server.server_port}"]
            done = subprocess.run(words, env=variables, check=False)
            server.shutdown()
        return done.returncode == 0

    assert [*map(is_trusted, (private, public, Authority(tmp_path, "other")))] == [
        True,
        True,
        False,
    ]


def added_flags(make, **spec):
    """Return the flags that these fields add. They must change nothing else of the pods."""
    made, plain = make(a_pool(**{"archive": ARCHIVE} | spec)), make(a_pool(archive=ARCHIVE))
    after, before = (
        it["spec"]["template"]["spec"]["containers"][0].pop("args") for it in (made, plain)
    )
    assert made == plain
    commands.parse(after)
    return {*after} ^ {*before}


@pytest.mark.parametrize("make", WORKLOADS)
def test_pods_change_only_when_link_compression_is_switched_off(make):
    assert added_flags(make, linkCompression=True) == set()
    assert added_flags(make, linkCompression=False) == (
        set() if make is supervisor_deployment else {"--link-compression=off"}
    )


@pytest.mark.parametrize("make", WORKLOADS)
def test_the_archives_interval_restarts_only_the_supervisors(make):
    added = added_flags(make, archive=ARCHIVE | {"intervalSeconds": 1})

    assert added == ({"--archive-interval=1"} if make is supervisor_deployment else set())
