"""Changes of the issuer, against a model of cert-manager and of Kubernetes' garbage collector."""

import base64
import random
from dataclasses import replace

import pytest

from samples.sample_pool import SETTINGS, a_pool
from stator_operator.certificates import x509
from stator_operator.certificates.mounted import mounted_of, secret_data
from stator_operator.kubernetes.kinds import kind_and_name
from stator_operator.pools.issuer_change import certificates_of
from stator_operator.pools.planning.actions import Delete
from stator_operator.pools.planning.ownership import separate
from stator_operator.pools.secrets import plan_secrets

START, HOUR = 1_795_000_000.0, 3_600.0
TLS, STAGED = ("Secret", "default-tls"), ("Secret", "default-tls-next")
AUTHORITIES = {name: x509.make_authority(name, START) for name in ("first", "second")}
SOURCES = ["Operator", *AUTHORITIES]
# What each issuer signs with, and what it gives as ca.crt.
ISSUERS = {name: (pair, pair.certificate) for name, pair in AUTHORITIES.items()} | {
    "acme": (AUTHORITIES["second"], b""),
    "mismatched": (AUTHORITIES["second"], AUTHORITIES["first"].certificate),
}


class PoolWithIssuer:
    """`owns_secrets`: cert-manager runs with --enable-certificate-owner-ref."""

    def __init__(self, source, owns_secrets=False):
        self.objects, self.now, self.owns_secrets = {}, START, owns_secrets
        self.seen = []  # when pods could last have read each version of their Secret
        self.run(source, 1)

    def run(self, source, rounds, writes=None, seconds=HOUR / 2):
        """Return the last reasons to wait. `writes`: the operator is killed after this many."""
        tls = {"issuedBy": "CertManager", "issuer": {"name": source}}
        tls = {"issuedBy": source} if source == "Operator" else tls
        pool = a_pool(replace(SETTINGS, secret_spread_seconds=HOUR), tls=tls)
        for _ in range(rounds):
            secrets = {name: it for (kind, name), it in self.objects.items() if kind == "Secret"}
            plan = plan_secrets(pool, secrets, self.now, (), certificates_of(pool, self.objects))
            assert separate(plan.actions, self.objects).waiting == ()
            for action in plan.actions[:writes]:
                self._carry_out(action)
            for (kind, _), body in list(self.objects.items()):
                if kind == "Certificate":
                    self._issue(body)
            self._check_that_pods_accept_each_other(seconds)
        return plan.waiting

    def _carry_out(self, action):
        if not isinstance(action, Delete):
            before = self.objects.get(kind_and_name(action.body), {"metadata": {"uid": "u"}})
            metadata = before["metadata"] | action.body["metadata"]
            self.objects[kind_and_name(action.body)] = before | action.body | {"metadata": metadata}
            return
        del self.objects[action.kind, action.name]
        metadata = self.objects.get(("Secret", action.name), {}).get("metadata", {})
        if owners := metadata.get("ownerReferences"):
            metadata["ownerReferences"] = [it for it in owners if it["kind"] != "Certificate"]
            if not metadata["ownerReferences"]:
                del self.objects["Secret", action.name]

    def _issue(self, certificate):
        spec = certificate["spec"]
        name, issuer = spec["secretName"], spec["issuerRef"]["name"]
        notes = {"cert-manager.io/issuer-name": issuer, "cert-manager.io/certificate-name": name}
        metadata = self.objects.get(("Secret", name), {}).get("metadata", {"name": name})
        if issuer not in ISSUERS or notes.items() <= metadata.get("annotations", {}).items():
            return
        signer, bundle = ISSUERS[issuer]
        pair = x509.sign(signer, spec["dnsNames"], self.now, 365 * 24 * HOUR)
        data = {"tls.crt": pair.certificate, "tls.key": pair.key, "ca.crt": bundle}
        owners = {each["kind"]: each for each in metadata.get("ownerReferences", ())}
        if self.owns_secrets:
            owners["Certificate"] = {"kind": "Certificate", "name": name, "controller": True}
        assert sum("controller" in each for each in owners.values()) <= 1
        metadata |= spec["secretTemplate"] | {"ownerReferences": list(owners.values())}
        metadata["annotations"] = metadata.get("annotations", {}) | notes
        encoded = {entry: base64.b64encode(each).decode() for entry, each in data.items()}
        self.objects["Secret", name] = {"kind": "Secret", "metadata": metadata, "data": encoded}

    def _check_that_pods_accept_each_other(self, seconds):
        newest = self.mounted()
        assert newest.ends_at > self.now
        self.seen.append((self.now + seconds, newest))
        for until, other in self.seen:
            if until > self.now - HOUR:
                assert other.issuer in newest.trusted
                assert newest.issuer in other.trusted
        self.now += seconds

    def mounted(self):
        return mounted_of(self.objects[TLS]).observed()

    def assert_at_rest_with(self, source):
        assert self.run(source, 14) == ()
        own = secret_data(self.objects.get(("Secret", "default-authority")))
        certificates = [name for kind, name in self.objects if kind == "Certificate"]
        trusted = secret_data(self.objects[TLS])["ca.crt"]
        if source == "Operator":
            assert (certificates, trusted in own.values()) == ([], True)
        else:
            assert (certificates, trusted, own) == (["default-tls"], ISSUERS[source][1], {})


@pytest.mark.parametrize("owns_secrets", [False, True])
@pytest.mark.parametrize(
    "old, new", [("Operator", "first"), ("first", "Operator"), ("first", "second")]
)
def test_pods_accept_each_other_throughout_a_change(old, new, owns_secrets):
    world = PoolWithIssuer(old, owns_secrets)
    assert [each.reason for each in world.run(new, 4)] == ["IssuerChanges"]
    world.assert_at_rest_with(new)
    assert STAGED not in world.objects


@pytest.mark.long
@pytest.mark.parametrize("seed", range(6))
def test_the_spec_may_change_and_the_operator_may_die_at_any_step(seed):
    chance = random.Random(seed)
    world = PoolWithIssuer(chance.choice(SOURCES), owns_secrets=seed % 2)
    for source in chance.choices([*SOURCES, *SOURCES, "absent", "acme"], k=5):
        for _ in range(chance.randint(1, 9)):
            world.run(source, 1, writes=chance.choice([None, None, 1, 2, 3]))
    world.assert_at_rest_with(chance.choice(SOURCES))


@pytest.mark.parametrize("old", ["Operator", "first"])
@pytest.mark.parametrize(
    "issuer, reason, words",
    [
        ("absent", "CertificateAwaited", "describe certificate default-tls-next"),
        ("acme", "IssuerUnusable", "ca.crt is missing"),
        ("mismatched", "IssuerUnusable", "unable to get local issuer certificate"),
    ],
)
def test_an_issuer_that_does_not_work_never_reaches_the_pods(old, issuer, reason, words):
    world = PoolWithIssuer(old)
    before = world.mounted()
    (waiting,) = world.run(issuer, 6)
    assert (waiting.reason, world.mounted()) == (reason, before)
    assert words in waiting.message
    assert (("Certificate", "default-tls") in world.objects) == (old != "Operator")


def test_the_operator_renews_until_the_new_issuer_works():
    world = PoolWithIssuer("Operator")
    world.run("absent", 6, seconds=20 * 24 * HOUR)
    assert world.mounted().made_at > START


def test_somebody_elses_secret_is_not_given_to_cert_manager():
    world = PoolWithIssuer("Operator")
    world.objects[STAGED] = {"kind": "Secret", "metadata": {"name": STAGED[1]}}
    assert [each.reason for each in world.run("first", 2)] == ["SecretTaken"]
    assert "data" not in world.objects[STAGED]
