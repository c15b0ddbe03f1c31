"""The Secrets of a pool: its authorities, what its pods show each other, its access keys, its key.

In: a pool, the Secrets that there are, the time. Out: objects to apply or create, and reasons to
wait; `certificate_plan.py` and `issuer_change.py` decide. Called by the reconcile of pools, whose
resync is often enough: no step is urgent.
It has no input or output but chance, which keys are made of. Invariants: a Secret that is not this
pool's is left alone; access keys and a pool key that are there are never changed; a pool that had a
pool key gets no other; no key and no secret is ever in a message.

    POOL-authority    the authorities' keys: ID.crt, ID.key. The operator's alone: no pod has it.
    POOL-tls          tls.crt, tls.key, ca.crt: storage, gateway and supervisor pods mount it.
    POOL-access-keys  access-keys: lines of `id secret`, which gateways take up when they change.
    POOL-pool-key     keys: lines of keys that seal the account. Gateways and supervisors mount it.
"""

from __future__ import annotations

import base64
import secrets
from collections.abc import Sequence
from dataclasses import dataclass

from stator_operator import naming
from stator_operator.certificates import x509 as certificates
from stator_operator.certificates.mounted import Mounted, mounted_of, secret_data
from stator_operator.certificates.x509 import KeyPair, Unreadable
from stator_operator.kubernetes.kinds import Object, has_labels
from stator_operator.objects.secrets import (
    ACCESS_KEYS_KEY,
    POOL_KEY_ENTRY,
    access_keys_secret,
    authority_secret,
    pool_key_secret,
)
from stator_operator.pools.issuer_change import (
    NO_CERTIFICATES,
    Certificates,
    leave_cert_manager,
    plan_cert_manager,
    report_change,
)
from stator_operator.pools.observation import ObservedClaim
from stator_operator.pools.planning.actions import (
    Apply,
    Create,
    NotePoolKey,
    Plan,
    Reason,
    Waiting,
    taken_text,
)
from stator_operator.resources.certificate_plan import (
    AddAuthority,
    ForgetAuthorities,
    Issue,
    ObservedCertificates,
    Step,
    Trust,
    Wanted,
    next_step,
)
from stator_operator.resources.storage_pool import Pool

ROTATE_ANNOTATION = f"{naming.GROUP_LABEL}/rotate-authority"  # on a StoragePool: any new word
ROTATED_ANNOTATION = f"{naming.GROUP_LABEL}/rotated-for"  # on POOL-authority: the last such word
ACCESS_KEY_ID_PREFIX = "STATOR"
_ID_ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
_ID_CHARACTERS = 14  # with the prefix 20, as AWS' have
_SECRET_BYTES = 30  # 40 characters, as AWS' have
_POOL_KEY_BYTES = 32


def plan_secrets(
    pool: Pool,
    found: dict[str, Object],
    now: float,
    claims: Sequence[ObservedClaim] = (),
    issued: Certificates = NO_CERTIFICATES,
) -> Plan:
    """Plan the pool's Secrets.

    `found` has the present ones by name, and `now` is in epoch seconds.
    """
    key = _plan_pool_key(pool, found.get(naming.pool_key_secret_name(pool.name)), claims)
    plan = Plan(waiting=key.waiting)
    _plan_access_keys(pool, found, plan)
    _check_gateway_certificate(pool, found, plan)
    if pool.tls.issued_by == "CertManager":
        is_issued = plan_cert_manager(pool, found, issued, now, plan)
        if not is_issued and issued.current is None and _taken_name(pool, found) is None:
            _keep_certificate_valid(pool, found, now, plan)
    elif pool.tls.issued_by == "Operator":
        if (taken := _taken_name(pool, found)) is not None:
            plan.wait(Reason.SECRET_TAKEN, taken_text("Secret", taken))
        elif leave_cert_manager(pool, found.get(naming.tls_secret_name(pool.name)), issued, plan):
            _plan_certificates(pool, found, now, plan)
    plan.do(*key.actions)
    return plan


def own_secret_names(pool: str) -> tuple[str, ...]:
    """Return the names of the Secrets that are made for a pool, in the order of their making."""
    return (
        naming.authority_secret_name(pool),
        naming.tls_secret_name(pool),
        naming.access_keys_secret_name(pool),
        naming.pool_key_secret_name(pool),
    )


def secret_names(body: Object) -> tuple[str, ...]:
    """Return the names of the Secrets that are to be read for a pool's object."""
    named = body["spec"]["gateway"].get("tlsSecretName")
    own = own_secret_names(body["metadata"]["name"])
    return own if named is None or named in own else (*own, named)


def certificate_end(pool: str, found: dict[str, Object]) -> float | None:
    """Return when the pods' certificate ends in epoch seconds, or None if it cannot be read."""
    data = secret_data(found.get(naming.tls_secret_name(pool)))
    try:
        return certificates.end_of(data.get("tls.crt", b""))
    except Unreadable:
        return None


# ------------------------------------------------------------------------------------ access keys


def new_access_key() -> str:
    """Return a line with the random id and secret of a new access key."""
    letters = (secrets.choice(_ID_ALPHABET) for _ in range(_ID_CHARACTERS))
    return f"{ACCESS_KEY_ID_PREFIX}{''.join(letters)} {secrets.token_urlsafe(_SECRET_BYTES)}\n"


def _has_lines(text: bytes) -> bool:
    """Return whether the text has more than blanks and comments."""
    return any(line.strip()[:1] not in (b"", b"#") for line in text.splitlines())


def _plan_access_keys(pool: Pool, found: dict[str, Object], plan: Plan) -> None:
    name = naming.access_keys_secret_name(pool.name)
    present = found.get(name)
    if present is None:
        text = f"# The first administrator's key of pool {pool.name}.\n{new_access_key()}"
        plan.do(Create(access_keys_secret(pool, text)))
    elif not _has_lines(secret_data(present).get(ACCESS_KEYS_KEY, b"")):
        plan.wait(
            Reason.ACCESS_KEYS_MISSING,
            f"Secret {name} has no key in `{ACCESS_KEYS_KEY}`, so gateways cannot start, and those"
            " that run refuse every administrator: put lines of `access_key_id secret_access_key`"
            " there, or delete it to get a new key",
        )


# ----------------------------------------------------------------------------------- the pool key


def _plan_pool_key(pool: Pool, secret: Object | None, claims: Sequence[ObservedClaim]) -> Plan:
    """Plan the pool key.

    That a pool has had one is noted on its claims, which last as long as what the key has sealed.
    """
    name = naming.pool_key_secret_name(pool.name)
    if secret is None and not any(each.notes_pool_key for each in claims):
        key = base64.b64encode(secrets.token_bytes(_POOL_KEY_BYTES))
        return Plan((Create(pool_key_secret(pool, key + b"\n")),))
    if not _has_lines(secret_data(secret).get(POOL_KEY_ENTRY, b"")):
        text = (
            f"Secret {name} is not there or has no key in `{POOL_KEY_ENTRY}`, so no gateway or"
            " supervisor can start, and no other key is made: put it back from your copy. If it is"
            " gone for good, put a new one there (`openssl rand -base64 32`), and the supervisors'"
            " log says how to give up the users, roles, keys and policies that the old one sealed"
        )
        return Plan(waiting=(Waiting(Reason.POOL_KEY_MISSING, text),))
    unnoted = [each for each in claims if not each.notes_pool_key]
    return Plan(tuple(NotePoolKey(each.name, each.uid, name) for each in unnoted))


# ----------------------------------------------------------------------------------- certificates


def _check_gateway_certificate(pool: Pool, found: dict[str, Object], plan: Plan) -> None:
    """Report if the certificate for clients is missing, where a person has to bring it."""
    name = pool.gateway_tls_secret
    if name is None or name == naming.tls_secret_name(pool.name):
        return
    data = secret_data(found.get(name))
    if not (data.get("tls.crt") and data.get("tls.key")):
        plan.wait(
            Reason.GATEWAY_CERTIFICATE_MISSING,
            f"Secret {name}, which spec.gateway.tlsSecretName names, is not there or has no tls.crt"
            " and tls.key: gateways that run go on as they were, others cannot start",
        )


def _taken_name(pool: Pool, found: dict[str, Object]) -> str | None:
    """Return the name of a Secret for certificates that somebody else has, or None."""
    ours = {naming.POOL_LABEL: pool.name}
    names = own_secret_names(pool.name)[:2]
    return next((it for it in names if it in found and not has_labels(found[it], ours)), None)


def _keep_certificate_valid(pool: Pool, found: dict[str, Object], now: float, plan: Plan) -> None:
    """Go on renewing with the operator's own authority until the new issuer works."""
    if _kept(found.get(naming.authority_secret_name(pool.name))).pairs:
        _plan_certificates(pool, found, now, plan)


def _plan_certificates(pool: Pool, found: dict[str, Object], now: float, plan: Plan) -> None:
    """Take every step that is due now."""
    kept = _kept(found.get(naming.authority_secret_name(pool.name)))
    given = mounted_of(found.get(naming.tls_secret_name(pool.name)))
    wanted = Wanted(
        lifetime_seconds=pool.tls.lifetime_seconds,
        spread_seconds=pool.settings.secret_spread_seconds,
        names=pool.certificate_names,
        rotation=pool.annotations.get(ROTATE_ANNOTATION, ""),
    )
    made: dict[str, Object] = {}
    # A step leads to the next one at most this often before pods must have seen something.
    for _ in range(4):
        authorities = tuple(map(certificates.read_authority, kept.pairs.values()))
        certificate = None if given is None else given.observed()
        observed = ObservedCertificates(authorities, certificate, kept.rotation)
        step = next_step(wanted, observed, now)
        if step is None:
            break
        kept, given = _carried_out(pool, step, kept, given, now)
        if isinstance(step, AddAuthority | ForgetAuthorities):
            body = authority_secret(pool, kept.data(), {ROTATED_ANNOTATION: kept.rotation})
        else:
            assert given is not None
            body = given.secret(pool)
        made[body["metadata"]["name"]] = body
    # The keys of authorities first: whoever stops in between must not lose one that has signed.
    plan.do(*(Apply(made[name]) for name in own_secret_names(pool.name) if name in made))
    if given is not None and given.trusted.keys() - kept.pairs.keys():
        newest = observed.newest()
        assert newest is not None
        report_change(pool, given, newest.id, plan)


@dataclass(frozen=True, slots=True)
class _Kept:
    """POOL-authority: pairs by the ids of their authorities."""

    pairs: dict[str, KeyPair]
    rotation: str

    def data(self) -> dict[str, bytes]:
        data = {}
        for each, pair in self.pairs.items():
            data[f"{each}.crt"], data[f"{each}.key"] = pair.certificate, pair.key
        return data


def _carried_out(
    pool: Pool, step: Step, kept: _Kept, given: Mounted | None, now: float
) -> tuple[_Kept, Mounted | None]:
    """Return what the two Secrets hold after the step."""
    match step:
        case AddAuthority(rotation):
            pair = certificates.make_authority(f"{pool.name} authority", now)
            known = {**kept.pairs, certificates.read_authority(pair).id: pair}
            return _Kept(known, rotation), given
        case ForgetAuthorities(authority):
            return _Kept({authority: kept.pairs[authority]}, kept.rotation), given
        case Issue(authority, trusted):
            names, lifetime = pool.certificate_names, pool.tls.lifetime_seconds
            pair = certificates.sign(kept.pairs[authority], names, now, lifetime)
            return kept, Mounted(pair, _bundle(kept, given, trusted), now)
        case Trust(trusted):
            assert given is not None
            return kept, Mounted(given.pair, _bundle(kept, given, trusted), now)


def _bundle(kept: _Kept, given: Mounted | None, trusted: tuple[str, ...]) -> dict[str, bytes]:
    """Return the certificates of the trusted authorities, whether kept or only in pods' bundle."""
    known = {} if given is None else dict(given.trusted)
    known.update({each: pair.certificate for each, pair in kept.pairs.items()})
    return {each: known[each] for each in trusted}


# ---------------------------------------------------------------------------------------- reading


def _kept(secret: Object | None) -> _Kept:
    """Return the authorities that can be read. One that cannot counts as lost."""
    if secret is None:
        return _Kept({}, "")
    data = secret_data(secret)
    pairs = {}
    for name in sorted(data):
        if name.endswith(".crt"):
            pair = KeyPair(data[name], data.get(f"{name.removesuffix('.crt')}.key", b""))
            try:
                pairs[certificates.read_authority(pair).id] = pair
            except Unreadable:
                continue
    annotations = secret["metadata"].get("annotations") or {}
    return _Kept(pairs, annotations.get(ROTATED_ANNOTATION, ""))
