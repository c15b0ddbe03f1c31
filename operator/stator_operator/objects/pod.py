"""What pods of every kind share: security context, placement, ports and probes.

In: a `Pool`. Out: parts of pod templates, for `stateful_set.py` and `gateway_deployment.py`.
Invariant: every pod passes the level `restricted` of the Pod Security Standards, and no template
names a user, so that clusters which choose users themselves take it too.

Kubernetes: "Pod Security Standards", "Configure Liveness, Readiness and Startup Probes".
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.objects.scheduling import with_scheduling
from stator_operator.resources.storage_pool import CaBundle, Pool

HEALTH_PORT = 8_003
# A pod that has long logs to read after a crash is starting, not dead.
STARTUP_SECONDS_MAX = 900
STARTUP_PERIOD_SECONDS = 2
HOSTNAME = "kubernetes.io/hostname"
SECRET_MODE = 0o440
# The cluster autoscaler keeps the node of a pod with an emptyDir or hostPath that this leaves out.
EVICTABLE_VOLUMES_ANNOTATION = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"


TLS = "tls"
TLS_PATH = "/etc/stator/tls"
CA_BUNDLE = "ca-bundle"
CA_BUNDLE_PATH = "/etc/stator/ca-bundle"
# OpenSSL and the object store's client trust both. With the file alone, the latter would trust
# nothing else, and so no cloud.
TRUST_VARIABLES = {"SSL_CERT_FILE": f"{CA_BUNDLE_PATH}/ca.crt", "SSL_CERT_DIR": "/etc/ssl/certs"}


def container(pool: Pool, name: str, arguments: list[str], ports: dict[str, int]) -> Object:
    """Return a container of the pool's image, without what only one kind of pod has."""
    # What is written beside the data: nothing that must last.
    mounts: list[Object] = [{"name": "tmp", "mountPath": "/tmp"}]
    if pool.tls.is_wanted:
        # A directory and not a file in it: only so does a changed Secret reach a running pod.
        mounts.append({"name": TLS, "mountPath": TLS_PATH, "readOnly": True})
        arguments = [*arguments, *_tls_arguments(pool)]
    if pool.ca_bundle is not None:
        mounts.append({"name": CA_BUNDLE, "mountPath": CA_BUNDLE_PATH, "readOnly": True})
    return {
        "name": name,
        "image": pool.image,
        "imagePullPolicy": pool.settings.image_pull_policy,
        "args": [*arguments, *_setting_arguments(pool, name)],
        # What a process says at its end is in the pod's status, for `pod_reading.py`.
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "env": _variables(pool),
        "ports": [
            {"name": name, "containerPort": port, "protocol": "TCP"}
            for name, port in {**ports, "health": HEALTH_PORT}.items()
        ],
        "startupProbe": {
            **_probe("/started", STARTUP_PERIOD_SECONDS),
            "failureThreshold": STARTUP_SECONDS_MAX // STARTUP_PERIOD_SECONDS,
        },
        "livenessProbe": {**_probe("/alive", 10), "failureThreshold": 6},
        "readinessProbe": {**_probe("/ready", 2), "failureThreshold": 2},
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "readOnlyRootFilesystem": True,
            "capabilities": {"drop": ["ALL"]},
        },
        "volumeMounts": mounts,
    }


def pod_spec(pool: Pool, containers: list[Object], grace_seconds: int) -> Object:
    """Return a pod's spec. The pod asks nothing of the Kubernetes API, so it has no token."""
    security: Object = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
    if pool.settings.group is not None:
        security["fsGroup"] = pool.settings.group
        security["fsGroupChangePolicy"] = "OnRootMismatch"
    spec: Object = {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": security,
        "terminationGracePeriodSeconds": grace_seconds,
        "containers": containers,
        "volumes": [{"name": "tmp", "emptyDir": {}}],
    }
    if pool.tls.is_wanted:
        spec["volumes"].append(secret_volume(TLS, naming.tls_secret_name(pool.name)))
    if pool.ca_bundle is not None:
        spec["volumes"].append(_ca_bundle_volume(pool.ca_bundle))
    if pool.service_account is not None:
        spec["serviceAccountName"] = pool.service_account
    if pool.node_selector:
        spec["nodeSelector"] = dict(pool.node_selector)
    if pool.tolerations:
        spec["tolerations"] = [dict(each) for each in pool.tolerations]
    if pool.settings.image_pull_secrets:
        names = pool.settings.image_pull_secrets
        spec["imagePullSecrets"] = [{"name": name} for name in names]
    return spec


def pod_template(pool: Pool, labels: dict[str, str], peers: dict[str, str], spec: Object) -> Object:
    """Return a workload's template.

    `labels` are the operator's own, and `peers` selects the pods of its component.
    """
    serves_clients = labels[naming.COMPONENT_LABEL] in (naming.GATEWAY, naming.CACHE)
    options = pool.gateway_pod_options if serves_clients else pool.pod_options
    local = [each["name"] for each in spec["volumes"] if each.keys() & {"emptyDir", "hostPath"}]
    annotations = {EVICTABLE_VOLUMES_ANNOTATION: ",".join(local)} | options.annotations
    metadata = {"labels": options.labels | labels, "annotations": annotations}
    return {"metadata": metadata, "spec": with_scheduling(spec, options, peers)}


def deployment(pool: Pool, own: Object, selector: dict[str, str], pod: Object, pods: int) -> Object:
    """Return a Deployment with the metadata `own`. It stops no pod before another is ready."""
    # These pods hold no data, and Kubernetes 1.34 refuses the copy of a pod with matchLabelKeys.
    labels = own["labels"] | naming.NOT_BACKED_UP
    spec = {
        "replicas": 0 if pool.is_suspended else pods,
        "revisionHistoryLimit": 3,
        "strategy": {"rollingUpdate": {"maxUnavailable": 0, "maxSurge": 1}},
        "selector": {"matchLabels": selector | naming.MIN_RELEASE},
        "template": pod_template(pool, labels, selector, pod),
    }
    return new_object("Deployment", own, spec=spec)


def host_flag(pool: Pool) -> str:
    """Return the flag for where to listen for peers.

    A Service's first IP family need not be that of its pods.
    """
    is_dual = pool.ip_family_policy not in (None, "SingleStack")
    return "--host=0.0.0.0" if is_dual else "--host=$(POD_IP)"


def secret_volume(name: str, secret: str) -> Object:
    """Return a volume with a Secret's files, which only the pod's group may read."""
    return {"name": name, "secret": {"secretName": secret, "defaultMode": SECRET_MODE}}


def mount_secret(spec: Object, secret: str, path: str, *, optional: bool = False) -> None:
    """Give a pod a Secret as a directory. An `optional` one is empty until the Secret is there."""
    name = path.rpartition("/")[2]
    volume = secret_volume(name, secret)
    if optional:
        volume["secret"]["optional"] = True
    spec["volumes"].append(volume)
    (only,) = spec["containers"]
    only["volumeMounts"].append({"name": name, "mountPath": path, "readOnly": True})


def _tls_arguments(pool: Pool) -> list[str]:
    """Return the TLS flags of every pod. The files are named as in `kubernetes.io/tls`.

    An issuer of cert-manager signs for others as well: pods look whose name is in a certificate.
    """
    return [
        f"--tls-certificate={TLS_PATH}/tls.crt",
        f"--tls-key={TLS_PATH}/tls.key",
        f"--tls-authority={TLS_PATH}/ca.crt",
        f"--tls-peer-name={naming.peer_name(pool.name, pool.namespace)}",
    ]


def _ca_bundle_volume(bundle: CaBundle) -> Object:
    """Return the CA bundle's volume. It is optional, because a pod can serve without it."""
    source = {"items": [{"key": bundle["key"], "path": "ca.crt"}], "optional": True}
    if "secretName" not in bundle:
        return {"name": CA_BUNDLE, "configMap": {"name": bundle["configMapName"], **source}}
    volume = secret_volume(CA_BUNDLE, bundle["secretName"])
    volume["secret"] |= source
    return volume


def _variables(pool: Pool) -> list[Object]:
    """Return a container's variables.

    Those of the spec come last, and replace others of their name.
    """
    trust = TRUST_VARIABLES if pool.ca_bundle else {}
    own: list[Object] = [
        {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}},
        *_telemetry_variables(pool),
        *({"name": name, "value": value} for name, value in trust.items()),
    ]
    given = {each["name"] for each in pool.variables}
    return [*(each for each in own if each["name"] not in given), *map(dict, pool.variables)]


def _setting_arguments(pool: Pool, container_name: str) -> list[str]:
    """Return the flags for the settings that pods of every kind have."""
    arguments = []
    if pool.enforces_capacity:
        arguments.append("--enforce-capacity")
    if pool.slow_request_seconds is not None:
        arguments.append(f"--slow-request-seconds={pool.slow_request_seconds}")
    if pool.log_level is not None:
        arguments.append(f"--log-level={pool.log_level}")
    if not pool.compresses_links and container_name != naming.SUPERVISOR:
        arguments.append("--link-compression=off")
    return arguments


def _telemetry_variables(pool: Pool) -> list[Object]:
    """Return the telemetry's settings as OpenTelemetry's variables."""
    if pool.telemetry is None:
        return []
    whose = f"k8s.namespace.name={pool.namespace},k8s.pod.name=$(POD_NAME),stator.pool={pool.name}"
    values = {
        "OTEL_EXPORTER_OTLP_ENDPOINT": pool.telemetry["otlpEndpoint"],
        "OTEL_TRACES_SAMPLER_ARG": pool.telemetry.get("traceSampleRatio"),
        "OTEL_RESOURCE_ATTRIBUTES": whose,
    }
    return [
        {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        *({"name": name, "value": str(each)} for name, each in values.items() if each is not None),
    ]


def spread_over(key: str, labels: dict[str, str]) -> Object:
    """Return a constraint that spreads these pods over a node label, as far as there is room."""
    return {
        "maxSkew": 1,
        "topologyKey": key,
        "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": {"matchLabels": labels},
    }


def _probe(path: str, period_seconds: int) -> Object:
    return {
        "httpGet": {"path": path, "port": "health"},
        "periodSeconds": period_seconds,
        "timeoutSeconds": 2,
    }
