"""The account on the disk: its bytes, crashes, a disk that refuses, and its size."""

import json
from contextlib import closing

import pytest
from botocore.exceptions import ClientError

from stator_core.features.access.accounts.account import BYTES_MAX, Account
from stator_core.model.formats import item_format
from stator_node.features.access.accounts.account_store import AccountStore, archived_account
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock, MemoryItemStore
from support.access.accounts import NOW, Iam, document, refused, trust
from support.blackbox import boto3_client
from support.service_clients import client_of

DECLARED = {"users": {"ann": {}}, "keys": {"KEY": {"user": "ann", "secret": "s"}}}
DENY = '{"Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}'
TRUST = '{"Statement":{"Effect":"Deny","Action":"*","Principal":"*"}}'
GOLDEN = {
    "declared": ('{"users":{"ann":{}},"keys":{"KEY":{"user":"ann","secret":"s"}}}'),
    "groups/g": (
        '{"id":"AGPAD3ZU7D7URXDRTBYRS","path":"/","created":1800000000,"tags":{},'
        '"is_declared":false,"inline":{},"attached":["p"],"boundary":""}'
    ),
    "keys/AKIA5T4T2R64XCCQGDAS": (
        '{"id":"","path":"/","created":1800000000,"tags":{},"is_declared":false,"user":"alice",'
        '"user_id":"AIDAWNTRD2ZZA2T4QYB5O","secret":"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",'
        '"is_active":true,"ends":null}'
    ),
    "policies/p": (
        '{"id":"ANPAPKE7HOWKS5AFH27KE","path":"/","created":1800000000,"tags":{},'
        r'"is_declared":false,"versions":{"v1":{"document":"{\"Statement\":{\"Effect\":\"Deny\",'
        r'\"Action\":\"*\",\"Resource\":\"*\"}}","created":1800000000}},"default":"v1",'
        '"last_version":1,"description":""}'
    ),
    "providers/id.example/x": (
        '{"id":"","path":"/","created":1800000000,"tags":{},"is_declared":false,'
        '"audiences":["a"],"thumbprints":[],"jwks":""}'
    ),
    "roles/r": (
        '{"id":"AROAI5A2PTESL5VJVJ2FC","path":"/","created":1800000000,"tags":{"a":"b"},'
        '"is_declared":false,"inline":{},"attached":[],"boundary":"",'
        r'"trust":"{\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"*\",\"Principal\":\"*\"}}",'
        '"max_session_seconds":3600,"description":""}'
    ),
    "secret": ('{"secret":"cd072cd8be6f9f62ac4c09c28206e7e35594aa6b342f5d0a3a5e4842fab428f7"}'),
    "users/alice": (
        '{"id":"AIDAWNTRD2ZZA2T4QYB5O","path":"/","created":1800000000,"tags":{},'
        '"is_declared":false,"inline":{},"attached":[],"boundary":"","groups":["g"]}'
    ),
    "uses/AKIA5T4T2R64XCCQGDAS": (
        '{"seconds":1800000000,"service":"dynamodb","region":"eu-west-1"}'
    ),
}


def stored(store):
    entries = store.cursor("meta", b"", b"\xff")
    return {key.decode(): item_format.payload_of(key, value).decode() for key, value in entries}


def one_of_each():
    iam = Iam()
    key = iam.user_with_key()
    iam.CreateGroup(GroupName="g")
    iam.AddUserToGroup(GroupName="g", UserName="alice")
    iam.AttachGroupPolicy(GroupName="g", PolicyArn=iam.policy("p", DENY))
    iam.CreateRole(RoleName="r", AssumeRolePolicyDocument=TRUST, Tags=[{"Key": "a", "Value": "b"}])
    iam.CreateOpenIDConnectProvider(Url="https://id.example/x", ClientIDList=["a"])
    iam.book.declare(DECLARED, keep=True)
    iam.directory.used(key, "dynamodb", "eu-west-1")
    iam.book.save_uses()
    return iam, key


def test_the_records_are_these_bytes():
    """DO NOT CHANGE THEM: folders hold them. Make a version 2."""
    expected = {
        f"account/{name}": f'{{"version":1,"record":{record}}}' for name, record in GOLDEN.items()
    }

    assert stored(one_of_each()[0].store) == expected


def test_all_that_was_answered_outlives_a_power_cut_and_reaches_a_gateway():
    before, key = one_of_each()
    before.store.lose_power()

    after = Iam(before.store, seed=1)

    told = json.loads(after.book.tell({"version": "", "uses": {}}))
    assert told | {"version": ""} == json.loads(
        json.dumps(before.book.account.members() | {"version": ""})
    )
    assert Account.from_members(told).users == before.book.account.users
    assert after.book.tell({"version": told["version"], "uses": {}}) == b"{}"
    assert after.GetAccessKeyLastUsed(AccessKeyId=key)["AccessKeyLastUsed"] == {
        "LastUsedDate": NOW,
        "ServiceName": "dynamodb",
        "Region": "eu-west-1",
    }


def test_a_deleted_key_stays_known_and_only_one_without_the_prefix_takes_a_record():
    iam = Iam()
    new, old = iam.user_with_key(), "AKIA64XCCQGDAS67Y2RB"
    archived = iam.book.archived()
    iam.book.restore(archived | {f"keys/{old}": archived[f"keys/{new}"]})

    for key in (new, old):
        iam.DeleteAccessKey(UserName="alice", AccessKeyId=key)
    iam.DeleteUser(UserName="alice")

    after = Iam(iam.store)
    assert list(after.book.account.keys) == [old]
    for key in (new, old):
        assert after.directory.knows(key, "") and after.directory.find(key, "") is None
        with refused("NoSuchEntity"):
            after.GetAccessKeyLastUsed(AccessKeyId=key)


def test_nothing_is_written_until_something_is_made_or_kept():
    iam = Iam()
    iam.ListUsers()
    iam.book.declare(DECLARED)
    iam.book.save_uses()

    assert stored(iam.store) == {}


def test_a_files_role_keeps_its_sessions_over_a_power_cut_but_not_over_its_absence():
    def declared(iam, *names):
        iam.book.declare({"roles": {name: {"trust": TRUST} for name in names}})
        account = iam.book.account
        return account.secret, account.roles["r"].id if "r" in names else None

    before = Iam()
    first = declared(before, "r")
    assert stored(before.store)["account/role-ids"] == (
        '{"version":1,"record":{"AROAGOTBXSKO3QQLBF6OB":"AROAWNTRD2ZZA2T4QPLR2"}}'
    )
    before.store.lose_power()
    after = Iam(before.store, seed=1)

    assert declared(after, "r", "other") == first
    declared(after, "other")
    assert declared(after, "r", "other") != first


def test_a_change_that_the_disk_refuses_does_not_hold():
    iam = Iam()
    key = iam.user_with_key()
    iam.store.fail_with = "No space left on device"

    with refused("InternalServerError"):
        iam.PutUserPolicy(UserName="alice", PolicyName="p", PolicyDocument=document())

    assert len(iam.failures) == 1 and not iam.may(key)


@pytest.mark.parametrize("lost", ["policies/p", "groups/g"])
def test_a_deny_whose_record_is_damaged_opens_nothing(lost):
    iam, key = one_of_each()
    iam.PutUserPolicy(UserName="alice", PolicyName="own", PolicyDocument=document())
    iam.store.write([("meta", f"account/{lost}".encode(), b"damaged" * 9)], sync=True)

    assert not Iam(iam.store).may(key)


def test_the_key_of_a_lost_user_is_not_that_of_the_next_of_its_name():
    iam, key = one_of_each()
    iam.store.write([("meta", b"account/users/alice", None)], sync=True)
    iam = Iam(iam.store, seed=1)
    iam.CreateUser(UserName="alice")

    assert iam.directory.find(key, "") is None


@pytest.mark.long
def test_a_full_account_takes_only_what_takes_away():
    iam = Iam()
    key, large = iam.user_with_key(), trust() + " " * 130_000
    with refused("LimitExceeded", "the size of an account"):
        for number in range(BYTES_MAX // 130_000 + 1):
            iam.CreateRole(RoleName=f"r{number}", AssumeRolePolicyDocument=large)

    iam.UpdateAccessKey(AccessKeyId=key, UserName="alice", Status="Inactive")
    iam.DeleteRole(RoleName="r0")
    iam.CreateRole(RoleName="r0", AssumeRolePolicyDocument=large)


@pytest.mark.long
def test_a_server_that_is_killed_has_what_boto3_was_answered(start_stator, tmp_path):
    (tmp_path / "keys").write_text('"key" "secret"\n')
    server = start_stator(f"--access-keys={tmp_path / 'keys'}")
    with closing(client_of("iam", server.url, "query")) as iam:
        iam.create_user(UserName="ann", Tags=[{"Key": "team", "Value": "a b"}])
        text = document(action="dynamodb:ListTables")
        iam.put_user_policy(UserName="ann", PolicyName="p", PolicyDocument=text)
        good, bad = (iam.create_access_key(UserName="ann")["AccessKey"] for _ in range(2))
        iam.update_access_key(UserName="ann", AccessKeyId=bad["AccessKeyId"], Status="Inactive")
    server.kill()
    assert good["SecretAccessKey"] not in server.written

    server = start_stator(f"--access-keys={tmp_path / 'keys'}")

    signing = lambda key: boto3_client(server.url, key["AccessKeyId"], key["SecretAccessKey"])
    with closing(signing(good)) as ann:
        assert ann.list_tables()["TableNames"] == []
    with closing(signing(bad)) as ann, pytest.raises(ClientError, match="UnrecognizedClient"):
        ann.list_tables()
    with closing(client_of("iam", server.url, "query")) as iam:
        shown = iam.get_user_policy(UserName="ann", PolicyName="p")["PolicyDocument"]
        assert shown == json.loads(text)
        used = iam.get_access_key_last_used(AccessKeyId=good["AccessKeyId"])["AccessKeyLastUsed"]
        assert used["LastUsedDate"] >= good["CreateDate"]
        assert iam.list_users(MaxItems=1)["IsTruncated"] is False
        with pytest.raises(iam.exceptions.NoSuchEntityException) as raised:
            iam.get_role(RoleName="none")
        assert raised.value.response["ResponseMetadata"]["HTTPStatusCode"] == 404


def test_a_user_may_be_left_to_rotate_its_own_keys_and_no_others(url):
    own = document(action="iam:*AccessKey", Resource="arn:aws:iam::*:user/rotating/${aws:username}")
    with closing(client_of("iam", url, "query")) as iam:
        for name in ("rotating-ann", "rotating-bob"):
            iam.create_user(UserName=name, Path="/rotating/")
        iam.put_user_policy(UserName="rotating-ann", PolicyName="own", PolicyDocument=own)
        old = iam.create_access_key(UserName="rotating-ann")["AccessKey"]

    signer = {"key": old["AccessKeyId"], "secret": old["SecretAccessKey"]}
    with closing(client_of("iam", url, "query", **signer)) as ann:
        assert ann.create_access_key()["AccessKey"]["UserName"] == "rotating-ann"
        with pytest.raises(ClientError, match=r"\(AccessDenied\).*user/rotating/rotating-bob"):
            ann.create_access_key(UserName="ROTATING-BOB")
        with pytest.raises(ClientError, match="not authorized to perform: iam:PutUserPolicy"):
            ann.put_user_policy(UserName="rotating-ann", PolicyName="x", PolicyDocument=document())


CALLER = Caller("key", "111122223333", "us-east-1")


def with_users(*names, disk=None):
    store = AccountStore(disk or MemoryItemStore(), print, ManualClock(), CALLER.account)
    for name in names:
        store.operations()["iam:CreateUser"]({"UserName": name}, CALLER)
    return store


def test_an_account_without_anybody_offers_nothing():
    assert archived_account(with_users()).offer() == {}


def test_a_restore_can_be_repeated_and_holds_at_once_and_after_a_restart():
    old, disk = with_users("ann"), MemoryItemStore()
    offered, new = archived_account(old).offer(), with_users(disk=disk)
    for _ in range(2):
        assert archived_account(new).obstacle(offered) is None
        archived_account(new).restore(offered)

    for account in (new.directory.account(), with_users(disk=disk).account):
        assert [each.name for each in account.entities()] == ["ann"]
        assert account.secret == old.account.secret


def test_any_user_that_is_not_the_archived_one_is_in_the_way_of_a_restore():
    offered = archived_account(with_users("ann", "bob")).offer()
    why = archived_account(with_users("Ann", "cy")).obstacle(offered)
    assert "its own users/Ann, users/cy: delete them" in why


def test_a_successor_inherits_what_was_declared_unless_it_has_a_declaration():
    def account(store):
        return AccountStore(store, pytest.fail, ManualClock(), "111122223333")

    former, heir = MemoryItemStore(), account(MemoryItemStore())
    account(former).declare(DECLARED, keep=True)
    heir.inherit(former)
    assert "KEY" in heir.account.keys
    heir.declare({}, keep=True)
    heir.inherit(former)
    assert not heir.account.keys
