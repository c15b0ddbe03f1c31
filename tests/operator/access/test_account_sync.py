"""The objects of access, from a fake API to a supervisor's account store, in virtual time."""

from __future__ import annotations

import asyncio
import base64

import pytest

from fake_api import refusal
from model.access_scene import EXAMPLE, KEY, TEAM_SECRET, join, played, team_secret, team_users
from stator_node.cli.commands import parse
from stator_operator.access.status import ACCOUNT
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.kinds import KINDS
from stator_operator.pools.supervisor_client import SupervisorAway


def test_the_account_is_that_of_a_supervisor():
    words = ["supervisor", "--folder=x", "--cluster-id=c", "--seeds=a:1"]

    assert parse(words).account == ACCOUNT


@played
async def test_objects_become_the_account_and_then_nothing_is_written(scene):
    account, secret = scene.book.account, scene.get("Secret", "report-key")
    (key,) = account.keys.values()

    assert {scene.ready(each["kind"], each["metadata"]["name"]) for each in EXAMPLE} == {"Active"}
    assert scene.signers() == [scene.get(*KEY)["status"]["accessKeyId"]]
    assert base64.b64decode(secret["data"]["AWS_SECRET_ACCESS_KEY"]).decode() == key.secret
    assert secret["metadata"]["ownerReferences"][0]["uid"] == scene.get(*KEY)["metadata"]["uid"]
    assert scene.get("AccessRole", "shop")["status"]["arn"] == account.roles["shop"].arn(ACCOUNT)
    assert account.providers["k8s.example"].audiences == ("stator:shop/default",)
    writes = len(scene.server.writes)
    await scene.end()
    scene.begin()
    await asyncio.sleep(21)
    assert (len(scene.server.writes), scene.book.account) == (writes, account)


@played
async def test_a_key_stops_within_a_second_when_it_is_disabled_moved_or_deleted(scene):
    signers = scene.signers()
    for spec, reason, left in [
        ({"disabled": True}, "Disabled", []),
        ({"disabled": False}, "Active", signers),
        ({"pool": "other"}, "PoolUnknown", []),
        ({"pool": "default"}, "Active", signers),
    ]:
        scene.change(*KEY, **spec)
        await asyncio.sleep(1)
        assert (scene.ready(*KEY), scene.signers()) == (reason, left)

    scene.server.remove("accesskeys", "shop", "report")
    await asyncio.sleep(1)
    assert scene.signers() == []


@played
async def test_a_policy_whose_deny_never_applies_holds_with_a_warning(scene):
    statement = {"Effect": "Deny", "Action": "*", "Resource": "arn:aws:dynamodb:*:*:tables/Orders"}
    scene.put("AccessPolicy", "typo", spec={"document": {"Statement": [statement]}})
    await asyncio.sleep(11)

    accepted = condition_of(scene.get("AccessPolicy", "typo"), "Accepted")
    assert (accepted["status"], accepted["reason"]) == ("True", "StatementIneffective")
    assert accepted["message"].startswith("document: statement 1, Resource:")
    assert "typo" in scene.book.account.policies
    events = [body for (kind, _, _), body in scene.server.objects.items() if kind == "events"]
    assert "StatementIneffective" in [each["reason"] for each in events]


@played
async def test_a_secret_is_imported_and_an_emptied_one_admits_nobody(scene):
    scene.put_secret("report-key", AWS_ACCESS_KEY_ID="OWN\n", AWS_SECRET_ACCESS_KEY="hush")
    scene.change(*KEY, expiresAt="2026-11-20T12:00:05Z")
    await asyncio.sleep(11)
    assert (list(scene.book.account.keys), scene.ready(*KEY)) == (["OWN"], "Expired")

    scene.put_secret("default-access-keys", **{"access-keys": "OWN hush"})
    await asyncio.sleep(11)
    assert scene.ready(*KEY) == "AdministratorKey"

    scene.put_secret("report-key", AWS_ACCESS_KEY_ID="OWN", AWS_SECRET_ACCESS_KEY="")
    await asyncio.sleep(11)
    assert (scene.book.account.keys, scene.ready(*KEY)) == ({}, "SecretUnusable")
    assert scene.get("Secret", "report-key")["data"]["AWS_SECRET_ACCESS_KEY"] == ""
    assert "hush" not in str([each.sent for each in scene.server.writes])


@pytest.mark.long
@played
async def test_any_of_thirty_secrets_that_is_emptied_stops_its_key_in_four_seconds(scene):
    for number in range(29):
        scene.put("AccessUser", f"user-{number}", spec={})
        scene.put("AccessKey", f"more-{number}", spec={"user": f"user-{number}"})
    await asyncio.sleep(5)
    scene.server.asked.clear()
    await asyncio.sleep(20)
    assert sum(each.plural == "secrets" for each in scene.server.asked) <= 20 * 12

    for number in range(29):
        assert len(scene.signers()) == 30 - number
        scene.put_secret(f"more-{number}")
        await asyncio.sleep(4)
    assert len(scene.signers()) == 1


@played
async def test_a_bad_policy_is_told_of_and_closes(scene):
    statement = {"Effect": "Deny", "Action": "dynamodb:Scam", "Resource": "*"}
    scene.change("AccessPolicy", "read-customers", document={"Statement": [statement]})
    await asyncio.sleep(1)

    accepted = condition_of(scene.get("AccessPolicy", "read-customers"), "Accepted")
    assert (accepted["status"], accepted["reason"]) == ("False", "InvalidPolicy")
    assert accepted["message"].startswith("document: statement 1, Action: there is no action")
    assert accepted["message"] in [each["note"] for each in scene.server.of("Event")]
    assert scene.ready("AccessUser", "report") == "DependencyInvalid"
    account = scene.book.account
    (only,) = account.principal_of(account.users["report"]).policies
    assert [each.allows for each in only.policy.statements] == [False]


@played
async def test_a_list_that_fails_replaces_nothing(scene):
    before = scene.book.account
    scene.server.remove("accesspolicies", "shop", "write-customers")
    for status in (500, 404, 403):
        scene.server.answers = lambda asked, status=status: (
            refusal(status, "No") if asked.plural == "accesskeys" and not asked.name else None
        )
        await asyncio.sleep(11)
        assert scene.book.account is before

    scene.server.answers = lambda _: None
    await asyncio.sleep(2)
    assert list(scene.book.account.policies) == ["read-customers"]


@played
async def test_a_secret_that_is_refused_holds_up_no_other_key(scene):
    scene.server.answers = lambda asked: (
        refusal(403, "Forbidden", "quota")
        if (asked.method, asked.plural) == ("POST", "secrets")
        else None
    )
    scene.put("AccessKey", "second", spec={"user": "report"})
    scene.change(*KEY, disabled=True)
    await asyncio.sleep(1)

    assert (scene.ready("AccessKey", "second"), scene.signers()) == ("ObjectRefused", [])


@played
async def test_a_change_is_not_called_done_until_the_supervisor_has_it(scene):
    scene.change(*KEY, disabled=True)
    scene.trouble = SupervisorAway()
    await asyncio.sleep(1)
    assert (scene.ready(*KEY), scene.ready("AccessUser", "report")) == ("SupervisorAway", "Active")

    scene.trouble = None
    await asyncio.sleep(2)
    assert (scene.ready(*KEY), scene.signers()) == ("Disabled", [])

    scene.lose_store()
    await asyncio.sleep(11)
    assert list(scene.book.account.users) == ["report"]


@played
async def test_a_pool_that_goes_is_told_of_once(scene):
    scene.server.remove("storagepools", "shop", "default")
    scene.change(*KEY, disabled=True)
    before = len(scene.server.writes)
    await asyncio.sleep(4)

    assert scene.ready(*KEY) == "PoolUnknown"
    assert [each.part for each in scene.server.writes[before:]].count("status") == 1


@played
async def test_what_was_deleted_without_an_operator_goes_and_then_nothing_is_asked(scene):
    await scene.end()
    for each in EXAMPLE:
        scene.server.remove(KINDS[each["kind"]].plural, "shop", each["metadata"]["name"])
    scene.begin()
    await asyncio.sleep(1)
    scene.server.asked.clear()
    await asyncio.sleep(30)

    assert (scene.book.account.keys, scene.book.account.providers) == ({}, {})
    assert {each.plural for each in scene.server.asked} == {"storagepools"}


@played
async def test_a_team_has_a_key_from_its_first_table_until_it_is_withdrawn(scene):
    await join(scene, "red")
    secret = team_secret(scene, "red")
    assert secret["AWS_ENDPOINT_URL_DYNAMODB"] == "http://default-gateway.shop.svc:8000"
    assert team_users(scene) == ["team@red"]
    assert [each for each in scene.server.writes if each.namespace == "blue"] == []

    scene.server.asked.clear()
    await scene.end()
    scene.begin()
    await asyncio.sleep(30)
    assert scene.server.writes == []

    scene.change("StoragePool", "default", teams=[])
    await asyncio.sleep(1)
    assert team_users(scene) == []
    await join(scene)
    assert (team_users(scene), team_secret(scene, "red")) == (["team@red"], secret)

    scene.server.remove("secrets", "red", TEAM_SECRET)
    await asyncio.sleep(11)
    assert team_secret(scene, "red")["AWS_SECRET_ACCESS_KEY"] != secret["AWS_SECRET_ACCESS_KEY"]


@played
async def test_a_team_gets_the_gateways_authority_and_no_private_key(scene):
    certificate, key = (
        f"-----BEGIN {it}-----\nAAAA\n-----END {it}-----\n" for it in ("CERTIFICATE", "PRIVATE KEY")
    )
    scene.put_secret("https", **{"ca.crt": key + certificate, "tls.key": key})
    scene.change("StoragePool", "default", gateway={"tlsSecretName": "https"})
    await join(scene, "red")
    scene.server.remove("secrets", "shop", "https")
    await asyncio.sleep(11)

    secret = team_secret(scene, "red")
    assert (secret["ca.crt"], secret["AWS_ENDPOINT_URL_DYNAMODB"][:6]) == (certificate, "https:")
    assert "PRIVATE" not in str(secret)


@played
async def test_what_a_team_does_to_its_secret_harms_no_other_key(scene):
    await join(scene, "red", "blue")
    red, blue = (scene.server.objects["secrets", each, TEAM_SECRET] for each in ("red", "blue"))
    blue["data"]["AWS_ACCESS_KEY_ID"] = red["data"]["AWS_ACCESS_KEY_ID"]
    scene.server.answers = lambda asked: (
        refusal(422, "Invalid", "immutable")
        if asked.is_write and asked.namespace == "blue"
        else None
    )
    await asyncio.sleep(11)
    assert team_users(scene) == ["team@blue", "team@red"]

    del blue["metadata"]["labels"]
    await asyncio.sleep(11)
    assert team_users(scene) == ["team@red"]
    said = [it["reason"] for it in scene.server.of("Event") if it["note"].startswith("team blue")]
    assert said == ["ObjectRefused", "SecretTaken"]
