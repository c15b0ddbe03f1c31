"""Where a Trigger's calls go, from its spec, its Service and its Secret. Pure.

Invariants: the host is a Service of the object's namespace that leads to pods of that namespace;
no message has any part of a Secret's value.
"""

from __future__ import annotations

import base64
import re
from typing import Final

from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.kinds import Object
from stator_operator.resources.name_checks import invalid_names
from stator_operator.resources.trigger_resource import INVOKE_PATH

VALUE_BYTES_MAX: Final = 4_096
# These say where a request goes, where it ends, or what it is.
_RESERVED_HEADER: Final = re.compile(
    "host|connection|keep-alive|upgrade|expect|te|trailer|transfer-encoding"
    "|(content|proxy|ce|x-amz)-.*",
    re.IGNORECASE,
)


def target_of(body: Object, service: Object | None, secret: Object | None) -> Object:
    """Return a Trigger's Service as a target in the supervisor's form. Raises Blocked."""
    spec = body["spec"]
    check_names(body)
    name, port = spec["service"]["name"], spec["service"]["port"]
    check_service(name, port, service, "spec.service.port")
    path = spec["service"].get("path", INVOKE_PATH if spec["protocol"] == "Invoke" else "/")
    return {
        "url": f"http://{name}.{body['metadata']['namespace']}.svc:{port}{path}",
        "protocol": spec["protocol"].lower(),
        "timeout_seconds": spec["timeoutSeconds"],
        "headers": _headers(spec["header"], secret) if "header" in spec else {},
    }


def check_names(body: Object) -> None:
    """Raise Blocked if the object has a name that its schema would refuse today."""
    if invalid := invalid_names(body):
        raise Blocked("InvalidSpec", "; ".join(invalid))


def check_service(name: str, port: int, service: Object | None, where: str) -> None:
    """Raise Blocked unless a Trigger may call this port of the Service.

    `where` names the field that gave the port.
    """
    if service is None:
        raise Blocked("ServiceUnknown", f"this namespace has no Service {name}: make it")
    spec = service["spec"]
    ports = [it["port"] for it in spec.get("ports", ()) if it.get("protocol", "TCP") == "TCP"]
    if spec.get("type") == "ExternalName":
        flaw = "is an ExternalName, which may be any host: name a Service of pods"
    elif not spec.get("selector"):
        flaw = "has no selector, so its endpoints may be any host: give it one"
    elif spec.get("clusterIP") == "None":
        flaw = "is headless: name one with a cluster IP"
    elif port not in ports:
        flaw = f"has no TCP port {port}: set {where} to one of {ports}"
    else:
        return
    raise Blocked("ServiceUnusable", f"Service {name} {flaw}")


def _headers(header: Object, secret: Object | None) -> dict[str, str]:
    if _RESERVED_HEADER.fullmatch(header["name"]):
        raise Blocked("InvalidSpec", f"the header {header['name']} is reserved: name another")
    name, key = header["secretKeyRef"]["name"], header["secretKeyRef"]["key"]
    if secret is None:
        raise Blocked("SecretUnusable", f"this namespace has no Secret {name}: make it")
    if key not in secret.get("data", {}):
        raise Blocked("SecretUnusable", f"Secret {name} has no entry {key}: add it")
    value = base64.b64decode(secret["data"][key]).strip()  # A file ends with a newline.
    if len(value) > VALUE_BYTES_MAX or not re.fullmatch(b"[ -~]+", value):
        wanted = f"one line of at most {VALUE_BYTES_MAX} printable ASCII characters"
        raise Blocked("SecretUnusable", f"make the entry {key} of Secret {name} {wanted}")
    return {header["name"]: value.decode()}
