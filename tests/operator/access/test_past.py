"""Access objects and their Secrets come back in any order, and nobody gains or loses by it."""

import asyncio
from contextlib import contextmanager

from model.access_scene import KEY, TEAM_SECRET, join, played, team_secret, team_users
from model.objects import apply_from_git, delete, lose, restore, rewind, snapshot
from stator_node.features.operator_api.object_records import Room
from stator_operator.access.account_sync import ACCESS_KINDS
from stator_operator.object_records import ObjectRecords
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import Observer
from stator_operator.pools.supervisor_client import SupervisorAway, SupervisorRefused

BOUND = {"Statement": [{"Effect": "Allow", "Action": "dynamodb:GetItem", "Resource": "*"}]}


async def bring(scene, how, saved, *kinds):
    how(scene.server, [each for each in saved if each["kind"] in kinds])
    await asyncio.sleep(11)


async def bound_the_account(scene):
    scene.put("AccessPolicy", "bound", spec={"document": BOUND, "boundsAccount": True})
    await asyncio.sleep(1)


@played
async def test_ids_and_keys_are_the_same_in_any_order(scene):
    before, secret = scene.book.declaration, scene.get("Secret", "report-key")["data"]
    for how, order in [
        (restore, [("StoragePool", "Secret"), ACCESS_KINDS]),
        (restore, [("StoragePool",), ACCESS_KINDS, ("Secret",)]),
        (apply_from_git, [ACCESS_KINDS, ("StoragePool",)]),
    ]:
        saved = lose(scene.server, "StoragePool", "Secret", *ACCESS_KINDS)
        for kinds in order:
            await bring(scene, how, saved, *kinds)
            assert scene.server.of("AccessKey") or not scene.signers()

        now = scene.get("Secret", "report-key")
        assert (scene.book.declaration, now["data"]) == (before, secret)
        assert now["metadata"]["ownerReferences"][0]["uid"] == scene.get(*KEY)["metadata"]["uid"]

    scene.server.remove("secrets", "shop", "report-key")  # This still replaces the key.
    await asyncio.sleep(5)
    assert scene.get("Secret", "report-key")["data"] != secret


@played
async def test_a_role_that_is_created_again_on_purpose_has_another_id(scene):
    before = scene.book.account.roles["shop"].id
    await bring(scene, apply_from_git, lose(scene.server, "AccessRole"), "AccessRole")

    assert scene.book.account.roles["shop"].id != before


@played
async def test_a_forgotten_account_policy_holds_until_it_is_deleted(scene):
    early = snapshot(scene.server)
    await bound_the_account(scene)
    before = scene.book.declaration["account_policies"]
    rewind(scene.server, early)
    await asyncio.sleep(11)
    assert scene.book.declaration["account_policies"] == before

    scene.lose_store()  # A pool's archive has the records, but no declaration.
    await asyncio.sleep(11)
    assert scene.book.declaration["account_policies"]["bound"]["document"]["Effect"] == "Deny"
    assert scene.ready("AccessUser", "report") == "DependencyUnknown"

    await bound_the_account(scene)
    scene.server.remove("accesspolicies", "shop", "bound")
    await asyncio.sleep(1)
    assert (scene.ready(*KEY), bool(scene.book.account.account_policies)) == ("Active", False)


@played
async def test_copies_of_deleted_objects_wait_for_their_account_policy_and_secret(scene):
    await bound_the_account(scene)
    before, saved = scene.book.declaration, lose(scene.server, "Secret", *ACCESS_KINDS)
    await asyncio.sleep(11)

    await bring(
        scene, restore, [it for it in saved if it["metadata"]["name"] != "bound"], *ACCESS_KINDS
    )
    assert (scene.book.account.users, scene.book.account.roles) == ({}, {})
    assert scene.ready(*KEY) == "SecretAwaited"

    await bring(scene, restore, saved, "Secret", "AccessPolicy")
    assert scene.book.declaration == before


@played
async def test_a_teams_key_works_throughout_and_returns_to_its_secret(scene):
    await join(scene, "red")
    before, saved = team_secret(scene, "red"), lose(scene.server, "StoragePool", "Secret", "Table")
    for kind in ("StoragePool", "Table"):
        await bring(scene, restore, saved, kind)
        assert team_users(scene) == ["team@red"]
    assert team_secret(scene, "red") == before

    scene.server.remove("secrets", "red", TEAM_SECRET)
    await asyncio.sleep(11)
    assert team_secret(scene, "red") != before


@played
async def test_a_key_that_was_deleted_unseen_does_not_return_with_a_copy_of_its_object(scene):
    """`kubectl replace --force` does this between two looks of the operator."""
    await bring(scene, restore, lose(scene.server, "AccessKey", "Secret"), "AccessKey")

    assert (scene.signers(), scene.ready(*KEY)) == ([], "SecretAwaited")


@played
async def test_a_lost_key_is_not_given_to_another_user(scene):
    (before,), saved = scene.signers(), lose(scene.server, "StoragePool", "Secret", "AccessKey")
    scene.put("AccessUser", "other", spec={})
    next(each for each in saved if each["kind"] == "AccessKey")["spec"]["user"] = "other"
    await bring(scene, apply_from_git, saved, "StoragePool", "AccessKey")

    assert before not in scene.signers()


@played
async def test_deleting_the_secret_replaces_a_restored_key_that_has_no_record(scene):
    async def refuse(_):
        raise SupervisorRefused(409, "NoRoom", "the records are at their bound")

    async def no_records(_):
        return {"records": []}

    scene.records = {route: no_records if route[0] == "GET" else refuse for route in scene.records}
    (before,) = scene.signers()
    await bring(scene, restore, lose(scene.server, "AccessKey"), "AccessKey")
    scene.server.remove("secrets", "shop", "report-key")
    await asyncio.sleep(5)

    assert before not in scene.signers()


@played
async def test_a_key_is_revoked_while_a_finalizer_holds_its_pool(scene):
    pool = scene.get("StoragePool", "default")
    pool["metadata"]["finalizers"] = ["example.com/hold"]
    delete(scene.server, pool)
    delete(scene.server, scene.get(*KEY))
    await asyncio.sleep(5)

    assert not scene.signers()


@played
async def test_a_new_object_of_a_terminating_pool_holds_up_no_revocation(scene):
    pool = scene.get("StoragePool", "default")
    pool["metadata"]["finalizers"] = ["example.com/hold"]
    delete(scene.server, pool)
    scene.put("AccessUser", "other", spec={})
    delete(scene.server, scene.get(*KEY))
    await asyncio.sleep(5)

    assert not scene.signers()


@contextmanager
def losing_declarations(scene):
    async def lose_them(address, method, path, members, *, seconds, ask=scene.ask):
        if (method, path) == ("PUT", "/v1/access"):
            raise SupervisorAway("it has restarted")
        return await ask(address, method, path, members, seconds=seconds)

    scene.ask = lose_them
    yield
    del scene.ask


def fill_the_records(scene):
    """Leave only a few bytes free, because the fake API's later UIDs are longer."""
    records = scene.records["GET", "objects", 1].__self__
    records._room = Room(namespace=sum(records._sizes.values()) + 5)


@played
async def test_a_deleted_key_does_not_return_if_the_first_declaration_without_it_is_lost(scene):
    with losing_declarations(scene):
        await bring(scene, restore, lose(scene.server, "AccessKey", "Secret"), "AccessKey")
    await asyncio.sleep(5)

    assert (scene.signers(), scene.ready(*KEY)) == ([], "SecretAwaited")


@played
async def test_a_deleted_key_does_not_return_with_full_records_and_a_lost_declaration(scene):
    fill_the_records(scene)
    with losing_declarations(scene):
        await bring(scene, restore, lose(scene.server, "AccessKey", "Secret"), "AccessKey")
    await asyncio.sleep(5)

    assert (scene.signers(), scene.ready(*KEY)) == ([], "SecretAwaited")


@played
async def test_a_deleted_key_does_not_return_if_the_sweep_has_noted_its_deletion_first(scene):
    await scene.end()
    saved, api = lose(scene.server, "AccessKey", "Secret"), scene.server.client()
    observer = Observer(api, Leaders(scene))
    await ObjectRecords(api, observer.supervisors, observer.supervisor).sweep("shop", "default")
    scene.begin()
    await bring(scene, restore, saved, "AccessKey")

    assert (scene.signers(), scene.ready(*KEY)) == ([], "SecretAwaited")


@played
async def test_deleting_the_secret_replaces_a_restored_key_while_the_records_are_full(scene):
    fill_the_records(scene)
    (before,), saved = scene.signers(), lose(scene.server, "StoragePool", "AccessKey")
    await bring(scene, restore, saved, "StoragePool", "AccessKey")
    assert scene.signers() == [before]

    scene.server.remove("secrets", "shop", "report-key")
    await asyncio.sleep(5)

    assert len(scene.signers()) == 1 and scene.signers() != [before]


@played
async def test_a_deleted_key_does_not_return_if_its_record_has_no_room_to_say_so(scene):
    async def refuse(_):
        raise SupervisorRefused(409, "NoRoom", "the records are at their bound")

    scene.records["POST", "objects", 4] = refuse
    await bring(scene, restore, lose(scene.server, "AccessKey", "Secret"), "AccessKey")

    assert (scene.signers(), scene.ready(*KEY)) == ([], "SecretAwaited")
