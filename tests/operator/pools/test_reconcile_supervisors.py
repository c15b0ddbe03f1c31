"""A pool's two supervisors, and its pool key."""

import base64

import pytest

from fake_cluster import pool_body
from pool_scenes import condition, events, play
from stator_node.engine.storage.pool_key import PoolKey

KEY = ("secrets", "music", "default-pool-key")


def made_again(server, *without):
    """The pool is deleted, and its children with it."""
    for name in list(server.objects):
        if name in without or (name[0] != "persistentvolumeclaims" and name != KEY):
            server.remove(*name)
    server.put(pool_body())


def test_a_pool_says_whether_a_supervisor_stands_by():
    async def scene(operators, server):
        await operators.until_rest()

        assert condition(server, "StandbyReady")[0] == "True"
        operators.supervisor.lacking = None
        await operators.once()
        assert ("Warning", "NoLeader") in events(server)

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
