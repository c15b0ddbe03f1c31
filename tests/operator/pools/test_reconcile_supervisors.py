"""A pool's way from one supervisor with a volume to two without, and its pool key."""

import base64

import pytest

from fake_cluster import pool_body
from pool_scenes import change, condition, events, play
from stator_node.engine.storage.pool_key import PoolKey

RELEASE = "stator:0.1.0"
SET = ("statefulsets", "music", "default-supervisor")
CLAIM = ("persistentvolumeclaims", "music", "data-default-supervisor-0")
DEPLOYMENT = ("deployments", "music", "default-supervisor")
KEY = ("secrets", "music", "default-pool-key")


def there(server):
    return [each for each in (SET, CLAIM, DEPLOYMENT) if each in server.objects]


async def released(operators, server):
    """A pool that runs the image of a release."""
    operators.supervisor.epoch = None
    change(server, image=RELEASE)
    await operators.until_rest()
    assert there(server) == [SET, CLAIM]
    assert condition(server, "Progressing")[1] == "AsWanted"


async def upgraded_but_not_moved(operators, server):
    change(server, image="")
    operators.supervisor.epoch = 0
    for _ in range(6):
        assert await operators.once() is not None
    assert there(server) == [SET, CLAIM]
    assert condition(server, "Progressing")[:2] == ("True", "RecordMoves")


def made_again(server, *without):
    """The pool is deleted, and its children with it."""
    for name in list(server.objects):
        if name in without or (name[0] != "persistentvolumeclaims" and name != KEY):
            server.remove(*name)
    server.put(pool_body())


def test_a_new_pool_never_has_a_supervisor_with_a_volume():
    async def scene(operators, server):
        await operators.until_rest()

        assert there(server) == [DEPLOYMENT]
        assert SET[::2] not in {(each.plural, each.name) for each in server.writes}
        assert condition(server, "StandbyReady")[0] == "True"
        operators.supervisor.lacking = None
        await operators.once()
        assert ("Warning", "NoLeader") in events(server)

    play(scene)


def test_a_new_pool_that_names_a_newer_image_gives_its_volume_up():
    async def scene(operators, server):
        change(server, image="stator:2")
        await operators.once()
        assert there(server) == [SET, CLAIM]
        await operators.until_rest()
        assert there(server) == [DEPLOYMENT]

    play(scene)


@pytest.mark.long
@pytest.mark.parametrize("after", [False, True])
def test_an_upgrade_goes_on_whatever_write_the_operator_is_killed_at(after):
    killed = []

    async def scene(operators, server):
        await released(operators, server)
        await upgraded_but_not_moved(operators, server)
        operators.supervisor.epoch = 1
        server.asked.clear()
        killed.append(await operators.until_rest_killed_at(len(killed) + 1, after=after))

        assert there(server) == [DEPLOYMENT]
        assert condition(server, "StandbyReady")[0] == "True"
        assert ("Warning", "VolumeReplaced") not in events(server)

    while False not in killed:
        play(scene)
    assert len(killed) > 4


def test_a_suspended_pool_moves_when_it_wakes():
    async def scene(operators, server):
        await released(operators, server)
        change(server, suspend=True, image="")
        for _ in range(3):
            await operators.once()
        assert there(server) == [SET, CLAIM]
        assert server.of("Pod") == []

        change(server, suspend=False)
        await upgraded_but_not_moved(operators, server)
        operators.supervisor.epoch = 1
        await operators.until_rest()
        assert there(server) == [DEPLOYMENT]

    play(scene)


def test_a_pool_that_is_made_again_starts_on_the_old_claim_if_there_is_one():
    async def scene(operators, server):
        await released(operators, server)
        made_again(server)
        await upgraded_but_not_moved(operators, server)
        made_again(server, CLAIM)
        await operators.once()
        assert there(server) == [DEPLOYMENT]

    play(scene)


def test_the_epoch_of_another_cluster_confirms_nothing():
    async def scene(operators, server):
        await released(operators, server)
        operators.supervisor.epoch, operators.supervisor.cluster_id = 1, "another"
        await operators.once()
        assert there(server) == [SET, CLAIM]

    play(scene)


def test_the_pool_key_is_made_once_has_no_owner_and_seals(tmp_path):
    async def scene(operators, server):
        await operators.until_rest()
        made = server.objects[KEY]
        made_again(server)
        await operators.until_rest()

        assert server.objects[KEY] == made
        assert "ownerReferences" not in made["metadata"]
        (tmp_path / "keys").write_bytes(base64.b64decode(made["data"]["keys"]))

    play(scene)
    assert b"secret" not in PoolKey(tmp_path / "keys").seal(b"name", b"secret")


def put_key(server, text):
    metadata = {"namespace": KEY[1], "name": KEY[2]}
    data = {"keys": base64.b64encode(text).decode()}
    return server.put({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data})


@pytest.mark.parametrize("loss", ["deleted", "emptied", "deleted with the pool"])
def test_a_key_that_people_made_is_kept_and_no_other_is_made_when_it_is_lost(loss):
    async def scene(operators, server):
        theirs = put_key(server, b"00" * 32)
        await operators.until_rest()
        assert server.objects[KEY] == theirs
        if loss == "emptied":
            put_key(server, b"# none\n")
        elif loss == "deleted":
            server.remove(*KEY)
        else:
            made_again(server, KEY)
        for _ in range(3):
            await operators.once()

        assert KEY[2] not in {each.name for each in server.writes}
        assert (KEY in server.objects) == (loss == "emptied")
        status, reason, message = condition(server, "Accepted")
        assert (status, reason) == ("False", "PoolKeyMissing")
        assert "Secret default-pool-key" in message
        assert ("Warning", "PoolKeyMissing") in events(server)

        put_key(server, b"00" * 32)
        await operators.until_rest()
        assert condition(server, "Accepted")[0] == "True"

    play(scene)
