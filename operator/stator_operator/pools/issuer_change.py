"""Plans cert-manager's part in a pool's certificates, and the changes from one issuer to another.

At rest, the Certificate POOL-tls has cert-manager write the pods' Secret. It would replace
the certificate and the trusted authority in one write, which pods see at different times. So while
the issuer changes, the operator writes that Secret itself:

    1. The Certificate POOL-tls-next gets a certificate from the new issuer, and it is checked.
    2. The Certificate POOL-tls, if there is one, is deleted without its Secret.
    3. Pods trust the new authority as well as the old one.
    4. Pods show the new certificate.
    5. Pods trust only the new authority, and the Certificate POOL-tls takes over.

A change to the operator's own authority is step 2, and then the rotation of `certificate_plan.py`.
As there, `secret_spread_seconds` lie between steps 3, 4 and 5, and the step that
is due follows from the objects alone. So the spec may change again at any step.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime

from stator_core.times import time_text
from stator_operator import naming
from stator_operator.certificates.mounted import Mounted, mounted_of, secret_data
from stator_operator.kubernetes.kinds import Object, has_labels, is_ending, new_object
from stator_operator.objects.cert_manager import cert_manager_certificate
from stator_operator.objects.secrets import SECURITY, authority_secret, tls_secret
from stator_operator.pools.planning.actions import Apply, Delete, Plan, Reason, taken_text
from stator_operator.resources.custom_resource import owner_reference
from stator_operator.resources.storage_pool import Pool

_ISSUER_DEFAULTS = {"name": "", "kind": "Issuer", "group": "cert-manager.io"}


@dataclass(frozen=True, slots=True)
class Certificates:
    """The pool's Certificates POOL-tls and POOL-tls-next, and the Secret of the latter's name."""

    current: Object | None = None
    staged: Object | None = None
    staged_secret: Object | None = None


NO_CERTIFICATES = Certificates()


def certificate_objects(pool: Pool) -> list[tuple[str, str]]:
    """Return the kinds and names of the objects that `certificates_of` needs."""
    current, staged = naming.tls_secret_name(pool.name), naming.next_tls_secret_name(pool.name)
    certificates = [("Certificate", current), ("Certificate", staged)]
    return certificates if pool.tls.issuer is None else [*certificates, ("Secret", staged)]


def certificates_of(pool: Pool, present: Mapping[tuple[str, str], Object]) -> Certificates:
    """Return the pool's Certificates. Somebody else's counts as none, so it is never deleted."""
    current, staged, *secret = map(present.get, certificate_objects(pool))
    return Certificates(_if_ours(pool, current), _if_ours(pool, staged), *secret)


def plan_cert_manager(
    pool: Pool, secrets: dict[str, Object], found: Certificates, now: float, plan: Plan
) -> bool:
    """Plan for a pool that names an issuer. Return False while that has signed nothing usable."""
    name, peer = naming.tls_secret_name(pool.name), naming.peer_name(pool.name, pool.namespace)
    mounted = None if _is_wanted(pool, found) else mounted_of(_if_ours(pool, secrets.get(name)))
    if mounted is None or mounted.why_refused(peer, now):  # Nothing works that could be broken.
        plan.do(Apply(cert_manager_certificate(pool, name)))
        _remove(found.staged, plan)
        _await_first_certificate(name, secrets.get(name), plan)
        return True
    if (offered := _offered(pool, found, now, plan)) is None:
        return False
    if not _release_secret(pool, secrets[name], found.current, plan):
        return True
    following = next_mounted(mounted, offered, now, pool.settings.secret_spread_seconds)
    if following is not None:
        plan.do(Apply(_for_takeover(pool, following.secret(pool))))
    if following is None or following.trusted != offered.trusted:
        report_change(pool, following or mounted, offered.observed().issuer, plan)
        return True
    if _if_ours(pool, secrets.get(naming.authority_secret_name(pool.name))):
        plan.do(Apply(authority_secret(pool, {}, {})))  # The operator deletes no Secret.
    plan.do(Apply(cert_manager_certificate(pool, name)))
    plan.wait(Reason.ISSUER_CHANGES, f"cert-manager takes over Secret {name}")
    return True


def next_mounted(mounted: Mounted, offered: Mounted, now: float, spread: float) -> Mounted | None:
    """Return what pods get now on their way to `offered`, or None if they need more time."""
    if not offered.trusted.items() <= mounted.trusted.items():
        return Mounted(mounted.pair, mounted.trusted | offered.trusted, now)
    if now < mounted.changed_at + spread:
        return None
    if mounted.observed().issuer != offered.observed().issuer:
        return Mounted(offered.pair, mounted.trusted, now)
    return Mounted(offered.pair, offered.trusted, now)


def leave_cert_manager(pool: Pool, secret: Object | None, found: Certificates, plan: Plan) -> bool:
    """Delete the pool's Certificates. Return whether the operator may write `secret`, POOL-tls."""
    _remove(found.staged, plan)
    return _release_secret(pool, secret, found.current, plan)


def report_change(pool: Pool, mounted: Mounted, signer: str, plan: Plan) -> None:
    """Say which step comes next, and when. `signer` is the id of the new authority."""
    due = datetime.fromtimestamp(mounted.changed_at + pool.settings.secret_spread_seconds, UTC)
    is_shown = mounted.observed().issuer == signer
    step = "stop trusting the old one" if is_shown else "get a certificate of the new one"
    text = f"pods trust the old and the new authority, and {step} at {time_text(due)}"
    plan.wait(Reason.ISSUER_CHANGES, text)


def _is_wanted(pool: Pool, found: Certificates) -> bool:
    """Return whether the issuer that the spec names writes the pods' Secret already."""
    if found.current is None or is_ending(found.current):
        return False
    return _issuer(found.current["spec"]["issuerRef"]) == _issuer(pool.tls.issuer or {})


def _offered(pool: Pool, found: Certificates, now: float, plan: Plan) -> Mounted | None:
    """Ask the new issuer for a certificate. Return it once it is there and pods would accept it."""
    name, secret = naming.next_tls_secret_name(pool.name), found.staged_secret
    if secret is not None and _if_ours(pool, secret) is None:
        plan.wait(Reason.SECRET_TAKEN, taken_text("Secret", name))
        return None
    plan.do(Apply(cert_manager_certificate(pool, name)))
    metadata = (secret or {}).get("metadata", {})
    noted = metadata.get("annotations") or {}
    signer = {each: noted.get(f"cert-manager.io/issuer-{each}", "") for each in _ISSUER_DEFAULTS}
    if found.staged is None or _issuer(signer) != _issuer(pool.tls.issuer or {}):
        plan.wait(
            Reason.CERTIFICATE_AWAITED,
            "pods keep their certificate until the new issuer has signed one:"
            f" `kubectl describe certificate {name}` says why it has not",
        )
        return None
    if not metadata.get("ownerReferences"):
        plan.do(Apply(_owned_by(pool, found.staged), if_unchanged=True))
    why: str | None = "ca.crt is missing, or an entry cannot be read"
    if (offered := mounted_of(secret)) is not None:
        why = offered.why_refused(naming.peer_name(pool.name, pool.namespace), now)
    if why is None:
        return offered
    plan.wait(
        Reason.ISSUER_UNUSABLE,
        f"pods keep their certificate, because they would refuse the one in Secret {name} ({why}):"
        " name an issuer in spec.tls.issuer that gives ca.crt and signs for servers and clients, or"
        " fix this one and delete that Secret",
    )
    return None


def _await_first_certificate(name: str, secret: Object | None, plan: Plan) -> None:
    data = secret_data(secret)
    if not data.get("tls.crt"):
        plan.wait(
            Reason.CERTIFICATE_AWAITED,
            f"pods wait for Secret {name}, which cert-manager has not written yet:"
            f" `kubectl describe certificate {name}` says why",
        )
    elif not data.get("ca.crt"):
        plan.wait(
            Reason.ISSUER_UNUSABLE,
            f"Secret {name} has no ca.crt, so pods do not know whom to trust: name an issuer in"
            " spec.tls.issuer that gives one, such as a CA issuer",
        )


def _release_secret(pool: Pool, secret: Object | None, current: Object | None, plan: Plan) -> bool:
    """Take POOL-tls from cert-manager, and return whether that is done.

    With cert-manager's `--enable-certificate-owner-ref` it would be deleted with its Certificate,
    so the pool becomes a second owner first. Orphaning it would also leave the CertificateRequests,
    whose names a later Certificate needs.
    """
    owners = [] if secret is None else secret["metadata"].get("ownerReferences", [])
    kinds = {each["kind"] for each in owners}
    if current is None and "Certificate" not in kinds:
        return True
    name = naming.tls_secret_name(pool.name)
    if secret is not None and kinds == {"Certificate"}:
        shared = tls_secret(pool, secret_data(secret), secret["metadata"].get("annotations", {}))
        shared["metadata"]["ownerReferences"] = [*owners, _plain_owner(pool)]
        plan.do(Apply(shared, if_unchanged=True))
    else:
        _remove(current, plan)
    plan.wait(Reason.ISSUER_CHANGES, f"Certificate {name} is being deleted, and its Secret stays")
    return False


def _remove(certificate: Object | None, plan: Plan) -> None:
    if certificate is not None and not is_ending(certificate):
        metadata = certificate["metadata"]
        plan.do(Delete("Certificate", metadata["name"], metadata["uid"]))


def _owned_by(pool: Pool, staged: Object) -> Object:
    """Return the metadata by which Kubernetes deletes the staged Secret with its Certificate."""
    name, uid = staged["metadata"]["name"], staged["metadata"]["uid"]
    owner = {"apiVersion": staged["apiVersion"], "kind": staged["kind"], "name": name, "uid": uid}
    return new_object("Secret", pool.metadata(name, SECURITY) | {"ownerReferences": [owner]})


def _for_takeover(pool: Pool, secret: Object) -> Object:
    """Have a Secret name another Certificate, so that cert-manager signs for it again.

    If it kept the certificate, it would ignore a change of lifetime until the next renewal.
    """
    origin = {"cert-manager.io/certificate-name": naming.next_tls_secret_name(pool.name)}
    annotations = secret["metadata"]["annotations"] | origin
    changes = {"annotations": annotations, "ownerReferences": [_plain_owner(pool)]}
    return secret | {"metadata": secret["metadata"] | changes}


def _plain_owner(pool: Pool) -> Object:
    """Return the pool as an owner that is not the controller.

    An object has at most one controller, and cert-manager may be set to claim that role.
    """
    return owner_reference("StoragePool", pool.name, pool.uid)


def _issuer(reference: Mapping[str, str]) -> dict[str, str]:
    return {name: reference.get(name) or default for name, default in _ISSUER_DEFAULTS.items()}


def _if_ours(pool: Pool, body: Object | None) -> Object | None:
    return body if body is not None and has_labels(body, {naming.POOL_LABEL: pool.name}) else None
