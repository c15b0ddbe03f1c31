"""Which tokens are believed."""

import json

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import rsa

from stator_core.features.access.accounts.entities import Provider
from stator_core.features.access.sessions.session import WebIdentity
from stator_core.services import ServiceError
from stator_node.features.access.sessions.web_tokens import verified
from support.access.web_identity import AUDIENCE, ISSUER, SUBJECT, Issuer

NOW = 1_800_000_000
OURS = Issuer()
CLAIMS = jwt.decode(OURS.token(NOW), options={"verify_signature": False})
SYMMETRIC = jwt.encode(CLAIMS, jwt.Key.load("k" * 32, "HS256"))


def providers(jwks=None):
    jwks = OURS.provider()["jwks"] if jwks is None else jwks
    return {ISSUER: Provider(name=ISSUER, audiences=(AUDIENCE,), jwks=jwks)}


def test_both_kinds_of_key_that_clusters_have_are_taken_side_by_side():
    other = Issuer(rsa.generate_private_key(65_537, 2_048), "RS256", "two")
    keys = [json.loads(each.provider()["jwks"])["keys"][0] for each in (OURS, other)]
    known = providers(json.dumps({"keys": ["no key", {"kty": "unheard of"}, *keys]}))

    for token in (OURS.token(NOW, aud=["x", AUDIENCE]), other.token(NOW, aud=AUDIENCE)):
        assert verified(token, known, NOW) == WebIdentity(ISSUER, SUBJECT, AUDIENCE, NOW, NOW + 600)


REFUSED = {
    "no JWT": ("a.b.c", "not a valid JWT"),
    "no ASCII": ("ä.ö.ü", "not a valid JWT"),
    "another key": (Issuer().token(NOW), "signature"),
    "an unknown key": (Issuer(kid="new").token(NOW), "no key of the token's kid"),
    "no algorithm": (jwt.encode(CLAIMS, None, "none"), "signature"),
    "a symmetric one": (SYMMETRIC, "signature"),
    "another issuer": (OURS.token(NOW, iss="https://other.example"), "No OpenIDConnect provider"),
    "no issuer": (OURS.token(NOW, iss=[1]), "No OpenIDConnect provider"),
    "another audience": (OURS.token(NOW, aud=["stator:shop/other"]), "Incorrect token audience"),
    "no audience": (OURS.token(NOW, aud=None), "required claim: aud"),
    "no end": (OURS.token(NOW, exp=None), "required claim: exp"),
    "an end that never comes": (OURS.token(NOW, exp=float("nan")), "seconds since 1970"),
    "an end in words": (OURS.token(NOW, exp="9999999999"), "seconds since 1970"),
    "not yet": (OURS.token(NOW, nbf=NOW + 301), "not valid yet"),
    "a number for a subject": (OURS.token(NOW, sub=1), "wrong type"),
    "half a character": (OURS.token(NOW, sub="\ud800"), "printable"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_anything_else_is_invalid(case):
    token, said = REFUSED[case]

    with pytest.raises(ServiceError, match=said) as refused:
        verified(token, providers(), NOW)

    assert (refused.value.code, refused.value.status) == ("InvalidIdentityToken", 400)


def test_a_token_ends_at_its_second():
    verified(OURS.token(NOW), providers(), NOW + 599.9)
    with pytest.raises(ServiceError) as refused:
        verified(OURS.token(NOW), providers(), NOW + 600)

    assert refused.value.code == "ExpiredTokenException"


@pytest.mark.parametrize("jwks", ["", "[]", "{", '{"keys": 1}', "symmetric"])
def test_a_provider_without_a_public_key_vouches_for_nobody(jwks):
    if jwks == "symmetric":
        jwks = json.dumps({"keys": [jwt.get_algorithm_by_name("HS256").to_jwk("k" * 32, True)]})

    with pytest.raises(ServiceError, match="has no key"):
        verified(SYMMETRIC, providers(jwks), NOW)
