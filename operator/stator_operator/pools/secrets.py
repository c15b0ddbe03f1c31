"""The Secrets of a pool: its authorities, what its pods show each other, its access keys, its key.

In: a pool, the Secrets that there are, the time. Out: objects to apply or create, and reasons to
wait; the decisions are `certificate_plan.py`'s. Called by the reconcile of pools, whose resync is
often enough: no step is urgent.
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
import binascii
import secrets
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from stator_operator import naming
from stator_operator.certificates import x509 as certificates
from stator_operator.certificates.x509 import KeyPair, Unreadable
from stator_operator.kubernetes.kinds import Object, has_labels
from stator_operator.objects.cert_manager import cert_manager_certificate
from stator_operator.objects.secrets import (
    ACCESS_KEYS_KEY,
    POOL_KEY_ENTRY,
    access_keys_secret,
    authority_secret,
    pool_key_secret,
    tls_secret,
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
    ObservedCertificate,
    ObservedCertificates,
    Step,
    Trust,
    Wanted,
    next_step,
)
from stator_operator.resources.storage_pool import Pool

ROTATE_ANNOTATION = f"{naming.GROUP_LABEL}/rotate-authority"  # on a StoragePool: any new word
ROTATED_ANNOTATION = f"{naming.GROUP_LABEL}/rotated-for"  # on POOL-authority: the last such word
CHANGED_ANNOTATION = f"{naming.GROUP_LABEL}/changed-at"  # on POOL-tls
ACCESS_KEY_ID_PREFIX = "STATOR"
_ID_ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
_ID_CHARACTERS = 14  # with the prefix 20, as AWS' have
_SECRET_BYTES = 30  # 40 characters, as AWS' have
_POOL_KEY_BYTES = 32


def plan_secrets(
    pool: Pool, found: dict[str, Object], now: float, claims: Sequence[ObservedClaim] = ()
) -> Plan:
    """What the pool's Secrets need. `found`: those that there are, by name; `now`: epoch s."""
    key = _plan_pool_key(pool, found.get(naming.pool_key_secret_name(pool.name)), claims)
    plan = Plan(waiting=key.waiting)
    _plan_access_keys(pool, found, plan)
    _check_gateway_certificate(pool, found, plan)
    if pool.tls.issued_by == "CertManager":
        plan.do(Apply(cert_manager_certificate(pool)))
        _await_cert_manager(pool, found, plan)
    elif pool.tls.issued_by == "Operator":
        if (taken := _taken_name(pool, found)) is None:
            _plan_certificates(pool, found, now, plan)
        else:
            plan.wait(Reason.SECRET_TAKEN, taken_text("Secret", taken))
    plan.do(*key.actions)
    return plan


def own_secret_names(pool: str) -> tuple[str, ...]:
    """The Secrets that are made for a pool of this name, in the order in which they are made."""
    return (
        naming.authority_secret_name(pool),
        naming.tls_secret_name(pool),
        naming.access_keys_secret_name(pool),
        naming.pool_key_secret_name(pool),
    )


def secret_names(body: Object) -> tuple[str, ...]:
    """The Secrets that are to be looked at for a pool, by its object."""
    named = body["spec"]["gateway"].get("tlsSecretName")
    own = own_secret_names(body["metadata"]["name"])
    return own if named is None or named in own else (*own, named)


def certificate_end(pool: str, found: dict[str, Object]) -> float | None:
    """When the certificate that pods have ends (epoch seconds); None: none can be read."""
    data = _data(found.get(naming.tls_secret_name(pool)))
    try:
        return certificates.end_of(data.get("tls.crt", b""))
    except Unreadable:
        return None


# ------------------------------------------------------------------------------------ access keys


def new_access_key() -> str:
    """A line of a new access key's id and secret, from the machine's chance."""
    letters = (secrets.choice(_ID_ALPHABET) for _ in range(_ID_CHARACTERS))
    return f"{ACCESS_KEY_ID_PREFIX}{''.join(letters)} {secrets.token_urlsafe(_SECRET_BYTES)}\n"


def _has_lines(text: bytes) -> bool:
    """Whether there is more than blanks and comments."""
    return any(line.strip()[:1] not in (b"", b"#") for line in text.splitlines())


def _plan_access_keys(pool: Pool, found: dict[str, Object], plan: Plan) -> None:
    name = naming.access_keys_secret_name(pool.name)
    present = found.get(name)
    if present is None:
        text = f"# The first administrator's key of pool {pool.name}.\n{new_access_key()}"
        plan.do(Create(access_keys_secret(pool, text)))
    elif not _has_lines(_data(present).get(ACCESS_KEYS_KEY, b"")):
        plan.wait(
            Reason.ACCESS_KEYS_MISSING,
            f"Secret {name} has no key in `{ACCESS_KEYS_KEY}`, so gateways cannot start: put"
            " lines of `access_key_id secret_access_key` there, or delete it to get a new key",
        )


# ----------------------------------------------------------------------------------- the pool key


def _plan_pool_key(pool: Pool, secret: Object | None, claims: Sequence[ObservedClaim]) -> Plan:
    """That a pool had one is noted on its claims, which last as long as what it has sealed."""
    name = naming.pool_key_secret_name(pool.name)
    if secret is None and not any(each.notes_pool_key for each in claims):
        key = base64.b64encode(secrets.token_bytes(_POOL_KEY_BYTES))
        return Plan((Create(pool_key_secret(pool, key + b"\n")),))
    if not _has_lines(_data(secret).get(POOL_KEY_ENTRY, b"")):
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
    """The certificate that clients are to be shown, where a person has to bring it."""
    name = pool.gateway_tls_secret
    if name is None or name == naming.tls_secret_name(pool.name):
        return
    data = _data(found.get(name))
    if not (data.get("tls.crt") and data.get("tls.key")):
        plan.wait(
            Reason.GATEWAY_CERTIFICATE_MISSING,
            f"Secret {name}, which spec.gateway.tlsSecretName names, is not there or has no tls.crt"
            " and tls.key: gateways that run go on as they were, others cannot start",
        )


def _await_cert_manager(pool: Pool, found: dict[str, Object], plan: Plan) -> None:
    """What is still to come from cert-manager, or never will."""
    name = naming.tls_secret_name(pool.name)
    data = _data(found.get(name))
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


def _taken_name(pool: Pool, found: dict[str, Object]) -> str | None:
    """The name of a Secret for certificates that somebody else has, so that none is written."""
    ours = {naming.POOL_LABEL: pool.name}
    names = own_secret_names(pool.name)[:2]
    return next((it for it in names if it in found and not has_labels(found[it], ours)), None)


def _plan_certificates(pool: Pool, found: dict[str, Object], now: float, plan: Plan) -> None:
    """Take every step that is due now."""
    kept = _kept(found.get(naming.authority_secret_name(pool.name)))
    given = _given(found.get(naming.tls_secret_name(pool.name)))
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
            body = tls_secret(pool, given.data(), {CHANGED_ANNOTATION: _text(given.changed_at)})
        made[body["metadata"]["name"]] = body
    # The keys of authorities first: whoever stops in between must not lose one that has signed.
    plan.do(*(Apply(made[name]) for name in own_secret_names(pool.name) if name in made))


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


@dataclass(frozen=True, slots=True)
class _Given:
    """POOL-tls."""

    pair: KeyPair
    trusted: dict[str, bytes]
    changed_at: float

    def data(self) -> dict[str, bytes]:
        bundle = b"".join(self.trusted.values())
        return {"tls.crt": self.pair.certificate, "tls.key": self.pair.key, "ca.crt": bundle}

    def observed(self) -> ObservedCertificate:
        bundle = b"".join(self.trusted.values())
        return certificates.read_certificate(self.pair, bundle, self.changed_at)


def _carried_out(
    pool: Pool, step: Step, kept: _Kept, given: _Given | None, now: float
) -> tuple[_Kept, _Given | None]:
    """What the Secrets hold after the step."""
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
            return kept, _Given(pair, _bundle(kept, given, trusted), now)
        case Trust(trusted):
            assert given is not None
            return kept, _Given(given.pair, _bundle(kept, given, trusted), now)


def _bundle(kept: _Kept, given: _Given | None, trusted: tuple[str, ...]) -> dict[str, bytes]:
    """The certificates of authorities: those kept, and those that only pods still have."""
    known = {} if given is None else dict(given.trusted)
    known.update({each: pair.certificate for each, pair in kept.pairs.items()})
    return {each: known[each] for each in trusted}


# ---------------------------------------------------------------------------------------- reading


def _kept(secret: Object | None) -> _Kept:
    """The authorities that can be read; what cannot counts as lost."""
    if secret is None:
        return _Kept({}, "")
    data = _data(secret)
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


def _given(secret: Object | None) -> _Given | None:
    """What pods have, if it can be read; else it is made anew."""
    if secret is None:
        return None
    data, annotations = _data(secret), secret["metadata"].get("annotations") or {}
    try:
        changed = datetime.fromisoformat(annotations.get(CHANGED_ANNOTATION, ""))
        pair = KeyPair(data.get("tls.crt", b""), data.get("tls.key", b""))
        trusted = certificates.bundle_parts(data.get("ca.crt", b""))
        given = _Given(pair, trusted, changed.astimezone(UTC).timestamp())
        given.observed()
    except (Unreadable, ValueError):
        return None
    return given


def _data(secret: Object | None) -> dict[str, bytes]:
    result = {}
    for name, text in ((secret or {}).get("data") or {}).items():
        try:
            result[name] = base64.b64decode(text, validate=True)
        except (binascii.Error, ValueError):
            continue
    return result


def _text(moment: float) -> str:
    return datetime.fromtimestamp(moment, UTC).isoformat()
