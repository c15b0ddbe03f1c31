"""Specs as entities."""

from __future__ import annotations

import json

import pytest

from stator_core.features.access.manifests.manifest import KEY, POLICY, ROLE, USER, Flaw, Manifest
from stator_core.features.access.manifests.specs import Cluster, members_of

NUMBER = "111122223333"
CLUSTER = Cluster("shop", "issuer.example", {})
TRUST = {"Effect": "Allow", "Principal": {"AWS": NUMBER}, "Action": "sts:AssumeRole"}
MISSPELT = {"Effect": "Deny", "Action": "dynamodb:PutIten", "Resource": "*"}


def members(kind, cluster=CLUSTER, **spec):
    return members_of(Manifest(kind, "one", spec), NUMBER, cluster)


@pytest.mark.parametrize("disabled", [True, "true", "True", "yes"])
@pytest.mark.parametrize("ends", ["2030-01-01", "2030-01-01 01:00+01:00", "2030-01-01t00:00:00z"])
def test_truths_and_times_are_read_as_they_are_written(disabled, ends):
    key = members(KEY, user="a", disabled=disabled, expiresAt=ends)

    assert (key["is_active"], key["ends"]) == (False, 1_893_456_000)


@pytest.mark.parametrize("trust", [TRUST, {"Statement": TRUST}, json.dumps({"Statement": [TRUST]})])
def test_service_accounts_join_the_trust(trust):
    role = members(ROLE, trust=trust, serviceAccounts=["web", "jobs/night"])

    own, added = json.loads(role["trust"])["Statement"]
    assert own == TRUST
    assert added["Principal"] == {
        "Federated": f"arn:aws:iam::{NUMBER}:oidc-provider/issuer.example"
    }
    subjects = ["system:serviceaccount:shop:web", "system:serviceaccount:jobs:night"]
    assert added["Condition"] == {"StringEquals": {"issuer.example:sub": subjects}}


def test_outside_a_cluster_service_accounts_let_nobody_in():
    role = members(ROLE, None, serviceAccounts=["web"])

    assert [each["Effect"] for each in json.loads(role["trust"])["Statement"]] == ["Deny"]


@pytest.mark.parametrize(
    "kind, spec, words, path",
    [
        (KEY, {"disable": True}, "did you mean disabled", ("disable",)),
        (KEY, {"disabled": "maybe"}, "true or false", ("disabled",)),
        (KEY, {"expiresAt": "01/02/2030"}, "a time such as", ("expiresAt",)),
        (KEY, {"expiresAt": None}, "give it a value", ("expiresAt",)),
        (USER, {"policies": [MISSPELT]}, "list of names", ("policies",)),
        (ROLE, {}, "nobody can assume it", ()),
        (ROLE, {"serviceAccounts": ["*"]}, "NAMESPACE/NAME", ("serviceAccounts",)),
        (POLICY, {"document": "{"}, "line 1, column 2", ("document", "line 1")),
        (
            POLICY,
            {"document": {"Statement": [MISSPELT]}},
            "statement 1, Action: .* did you mean dynamodb:PutItem",
            ("document", "Statement", 0, "Action"),
        ),
    ],
)
def test_a_flaw_says_what_and_where(kind, spec, words, path):
    with pytest.raises(Flaw, match=words) as flaw:
        members(kind, **spec)

    assert flaw.value.path == path


def test_a_cluster_without_an_issuer_has_no_service_accounts():
    with pytest.raises(Flaw, match="issuer-discovery"):
        members(ROLE, Cluster("shop", "", {}), serviceAccounts=["web"])
