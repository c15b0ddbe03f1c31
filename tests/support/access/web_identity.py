"""An issuer of service accounts' tokens with a key of its own, and an account that trusts it."""

from __future__ import annotations

import json
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from stator_core.features.access.accounts import declared
from stator_core.features.access.accounts.account import Account

NUMBER = "111122223333"
ISSUER = "kubernetes.example"
AUDIENCE = "stator:shop/main"
SUBJECT = "system:serviceaccount:shop:web"
ROOT_ARN = f"arn:aws:iam::{NUMBER}:root"
PROVIDER_ARN = f"arn:aws:iam::{NUMBER}:oidc-provider/{ISSUER}"


class Issuer:
    def __init__(self, key=None, algorithm="ES256", kid="one"):
        self.key = key or ec.generate_private_key(ec.SECP256R1())
        self.algorithm, self.kid = algorithm, kid

    def provider(self):
        """As it is declared."""
        public = jwt.get_algorithm_by_name(self.algorithm).to_jwk(self.key.public_key(), True)
        return {"audiences": [AUDIENCE], "jwks": json.dumps({"keys": [public | {"kid": self.kid}]})}

    def token(self, now=None, **changes):
        """For ten minutes. A claim that is changed to None is left out."""
        now = int(time.time() if now is None else now)
        claims = {"iss": f"https://{ISSUER}", "sub": SUBJECT, "aud": [AUDIENCE]}
        claims |= {"iat": now, "nbf": now, "exp": now + 600} | changes
        payload = json.dumps({name: each for name, each in claims.items() if each is not None})
        key = jwt.Key.load(self.key, self.algorithm)
        return jwt.api_jws.encode(payload.encode(), key, self.algorithm, {"kid": self.kid})


def role_arn(name):
    return f"arn:aws:iam::{NUMBER}:role/{name}"


def allow(action, **members):
    return {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": action, **members}}


def trusting(principal=ROOT_ARN, action="sts:*", **members):
    return allow(action, Principal={"AWS": principal}, **members)


def trusting_token(subject=SUBJECT, **conditions):
    return allow(
        "sts:AssumeRoleWithWebIdentity",
        Principal={"Federated": PROVIDER_ARN},
        Condition={"StringEquals": {f"{ISSUER}:sub": subject}, **conditions},
    )


def role(trust=None, action="dynamodb:*", **members):
    return {"trust": trust or trusting(), "inline": {"own": allow(action, Resource="*")}, **members}


def account(version="1", secret=b"s" * 32, **declaration):
    entities, problems = declared.read(declaration, NUMBER)
    assert problems == []
    return Account.of(NUMBER, (), entities, version, secret)
