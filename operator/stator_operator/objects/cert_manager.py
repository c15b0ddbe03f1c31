"""The Certificate of a pool whose certificates cert-manager makes.

In: a `Pool` that names an issuer. Out: the object; cert-manager writes the Secret that pods mount,
with the same members as the operator's own. The issuer must be one that gives `ca.crt`: pods trust
what stands there.

cert-manager: "Certificate resource", cert-manager.io/v1.
"""

from __future__ import annotations

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.objects.secrets import NEVER_PRUNED, SECURITY
from stator_operator.resources.storage_pool import Pool


def cert_manager_certificate(pool: Pool, name: str) -> Object:
    """Return the Certificate of this name, for the Secret of the same name."""
    assert pool.tls.issuer is not None
    hours = round(pool.tls.lifetime_seconds / 3_600)
    spec = {
        "secretName": name,
        "secretTemplate": {
            "annotations": NEVER_PRUNED,
            "labels": naming.labels(pool.name, SECURITY),
        },
        "dnsNames": list(pool.certificate_names),
        "duration": f"{hours}h0m0s",
        "renewBefore": f"{hours // 3}h0m0s",
        "usages": ["digital signature", "server auth", "client auth"],
        "privateKey": {"algorithm": "ECDSA", "size": 256, "rotationPolicy": "Always"},
        "issuerRef": dict(pool.tls.issuer),
    }
    return new_object("Certificate", pool.metadata(name, SECURITY), spec=spec)
