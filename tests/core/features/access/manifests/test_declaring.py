"""Whatever is wrong with a manifest, nobody may do more for it."""

from __future__ import annotations

import pytest

from stator_core.features.access.accounts import declared
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.manifests.declaring import declare
from stator_core.features.access.manifests.manifest import (
    GROUP,
    KEY,
    KEY_ID,
    POLICY,
    SECRET_KEY,
    USER,
    Manifest,
)
from stator_core.model.policies.decisions import AccessRequest, decide

NUMBER = "111122223333"
TABLE = f"arn:aws:dynamodb:us-east-1:{NUMBER}:table/Music"


def denying(action, name="limit", **more):
    statement = {"Effect": "Deny", "Action": action, "Resource": "*"}
    return Manifest(POLICY, name, {"document": {"Statement": [statement]}}, **more)


def key(name="key", key_id="ID", **spec):
    return Manifest(KEY, name, {"user": "ann", **spec}, {KEY_ID: key_id, SECRET_KEY: "hush"})


def ann(**spec):
    return Manifest(USER, "ann", {"policies": ["AdministratorAccess"], **spec})


def outcome(*manifests):
    """Whether the key ID may read, and the reasons by name."""
    made = declare(manifests, NUMBER)
    entities, problems = declared.read(made.members, NUMBER)
    assert problems == []
    account = Account.of(NUMBER, (), entities)
    user = account.user_of(account.keys["ID"]) if "ID" in account.keys else None
    ask = AccessRequest("dynamodb:GetItem", TABLE, {})
    may = user is not None and decide(account.principal_of(user), ask, None).allowed
    return may, {manifest.name: flaw.reason for manifest, flaw in made.flaws.items()}


LIMITED = (Manifest(GROUP, "limited", {"policies": ["limit"]}), ann(groups=["limited"]), key())


def test_sound_manifests_hold():
    assert outcome(denying("dynamodb:PutItem"), *LIMITED) == (True, {})
    assert outcome(denying("dynamodb:GetItem"), *LIMITED) == (False, {})


def test_a_policy_that_cannot_be_read_closes_everything_for_those_under_it():
    inherited = dict.fromkeys(("limited", "ann", "key"), "DependencyInvalid")

    assert outcome(denying("dynamodb:PutIten"), *LIMITED) == (
        False,
        {"limit": "InvalidPolicy", **inherited},
    )
    assert outcome(denying("dynamodb:PutIten"), ann(), key()) == (True, {"limit": "InvalidPolicy"})


@pytest.mark.parametrize("spec", [{"groups": ["gone"]}, {"permissionsBoundary": "gone"}])
def test_so_does_one_that_is_missing(spec):
    may, reasons = outcome(ann(**spec), key())

    assert (may, reasons["ann"]) == (False, "DependencyUnknown")


def test_a_built_in_policy_does_not_stand_in_for_a_bad_namesake():
    assert outcome(denying("?", "administratoraccess"), ann(), key())[0] is False


def test_of_two_keys_with_one_id_neither_holds():
    assert outcome(ann(), key("old"), key("new", disabled=True)) == (
        False,
        {"old": "NameInUse", "new": "NameInUse"},
    )


@pytest.mark.parametrize(
    "bad, reason",
    [
        (key("bad", "has blanks"), "SecretUnusable"),
        (Manifest(USER, "bad", {"tags": {"a": "\ud800"}}), "InvalidSpec"),
        (Manifest(USER, "bad", {"tags": {"a": 1 << 70}}), "InvalidSpec"),
        (Manifest(USER, "bad", {"permissionsBoundary": ["a"]}), "InvalidSpec"),
        (Manifest(POLICY, "bad", {}), "InvalidSpec"),
    ],
)
def test_a_bad_manifest_holds_up_no_other(bad, reason):
    assert outcome(bad, ann(), key()) == (True, {"bad": reason})


def test_what_does_not_fit_is_the_newest():
    tags = {f"{number:0128}": "v" * 256 for number in range(50)}
    large = [Manifest(USER, f"u{at}", {"tags": tags}, created=at) for at in range(1, 111)]

    may, reasons = outcome(*reversed(large), ann(), key())

    assert may
    assert set(reasons.values()) == {"TooMany"}
    assert "u110" in reasons and "u100" not in reasons
