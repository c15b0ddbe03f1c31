"""Keys rotate, are changed, go and come back, and nothing that they have encrypted is lost."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.engine.scheduling import LEAST_SHARES, WorkClass
from stator_core.errors import ValidationException
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.data_keys import FOLDER_KEY_SET
from stator_node.features.encryption.key_sources.key_source import Wrapped
from stator_node.memory import ManualClock
from stator_node.scheduler import scheduler_of
from support.encryption.keyed_folder import OWN, OWN_KEY, WRITES, Folder
from support.encryption.sealed_pods import SealedPods
from support.small_cluster import SmallCluster
from support.virtual_hosts import run


def test_a_table_and_its_index_are_wrapped_by_the_key_that_it_names() -> None:
    folder = Folder()
    assert folder.wrappers() == {FOLDER_KEY_SET: "", 3: "own", 4: "own", 9: None}

    for name, wrapper in (("other", "other"), ("", None)):
        Catalog(folder.store).save(OWN.changed(key_name=name))
        folder.keys.away.add("own")
        folder.round()

        assert folder.wrappers() == {FOLDER_KEY_SET: "", 3: wrapper, 4: wrapper, 9: None}
        assert folder.start().has_all()


def test_beside_long_turns_of_clients_a_migration_gets_the_least_share_of_jobs() -> None:
    folder, clock, move_seconds = Folder(is_plain=True), ManualClock(), 0.000_25
    moves = 0

    def move() -> bool:
        nonlocal moves
        moves += 1
        clock.advance(move_seconds)
        return True

    async def main() -> None:
        await scheduler_of(asyncio.get_running_loop(), clock.monotonic).next_slice(WorkClass.JOBS)
        await asyncio.sleep(0)  # The scheduler has seen what an empty turn takes.
        folder.store.move = move
        migration = asyncio.create_task(folder.key_manager.encrypt_existing(None, bool))
        while clock.monotonic() < 1:
            clock.advance(0.01)
            await asyncio.sleep(0)
        migration.cancel()

    run(main())
    assert moves * move_seconds == pytest.approx(LEAST_SHARES[WorkClass.JOBS], rel=0.2)


def test_after_a_rotation_the_old_version_is_not_needed() -> None:
    folder = Folder()

    folder.keys.versions.insert(0, "2")
    folder.round()
    folder.keys.versions.pop()

    assert folder.key_manager.status()["versions"] == {"": ["2"], "own": ["2"]}
    assert folder.start().has_all()


def test_a_key_that_takes_the_place_of_the_right_one_wraps_nothing() -> None:
    folder = Folder()
    before = dict(folder.sealing.key_files)

    folder.keys.versions = ["wrong"]
    folder.round()

    assert (folder.sealing.key_files, set(folder.key_manager.away)) == (before, {"", "own"})
    folder.keys.versions = ["1"]
    folder.round()
    assert not folder.key_manager.away


def test_a_wrapping_that_does_not_unwrap_is_not_stored() -> None:
    folder = Folder()
    before = dict(folder.sealing.key_files)
    folder.keys.versions.insert(0, "2")
    folder.keys.wrap = lambda *_: Wrapped("2", bytes(32))

    folder.round()

    assert folder.sealing.key_files == before


def test_a_migration_passes_over_a_locked_table_and_comes_back_to_it() -> None:
    folder = Folder(is_plain=True)
    folder.store.write(WRITES[:1], sync=True)
    folder.below.write([("items", OWN_KEY + b"more", b"item")], sync=True)
    folder.round()
    folder.keys.away.add("own")
    folder.start()

    for _ in range(9):
        folder.store.move()
    status = folder.key_manager.status()
    assert (status["stage"], status["plain_tables"]) == ("sealing", 1)
    assert folder.store.plain_tables() == [OWN.identifier]

    folder.keys.away.clear()
    folder.round()
    while folder.store.plain:
        folder.store.move()
    assert folder.key_manager.status()["stage"] == "purging"
    assert folder.has_all()


@pytest.mark.long
def test_replicas_wait_for_their_key_and_are_not_rebuilt(caplog) -> None:
    async def story() -> None:
        cluster = SmallCluster()
        encrypted, pods = SealedPods(cluster), cluster.pods
        async with cluster:
            for name in ("Own", "Usual"):
                await cluster.create_table(name)
            cluster.catalog.save(cluster.catalog.tables["Own"].changed(key_name="own"))
            await cluster.until(
                lambda: all(it.partitions[1].state.table.key_name == "own" for it in pods)
            )
            await put(cluster, "Own", "a")
            await encrypted.move_key(*pods, is_away=False)

            leader = cluster.leader()
            await encrypted.move_key(leader, is_away=True)  # From one node: the others serve.
            assert await names(cluster, "Own") == {"a"}
            await encrypted.restart(leader)
            await put(cluster, "Own", "b")
            assert leader.partitions[1].stopped
            assert await names(cluster, "Own") == {"a", "b"}

            await encrypted.move_key(*pods, is_away=True)
            await is_refused(cluster)
            await encrypted.restart(*pods)
            await is_refused(cluster)
            await asyncio.sleep(5)

            await encrypted.move_key(*pods, is_away=False)
            await put(cluster, "Own", "c")
            assert await names(cluster, "Own") == {"a", "b", "c"}
            await cluster.until(lambda: len({it.partitions[1].log.applied for it in pods}) == 1)

            await encrypted.move_key(leader, is_away=True)
            await encrypted.restart(leader)
            await cluster.execute("DeleteTable", TableName="Own")
            await cluster.until(lambda: not any(1 in it.partitions for it in pods))
            for pod in pods:
                assert not pod.store.cursor("log", bytes(7) + b"\1E", bytes(7) + b"\1F").take(1)

    run(story())

    assert not [each for each in caplog.messages if "rebuilt" in each or "damage" in each]


async def put(cluster: SmallCluster, table: str, name: str) -> None:
    await cluster.execute("PutItem", TableName=table, Item={"pk": {"S": name}})


async def names(cluster: SmallCluster, table: str, *, strong: bool = True) -> set[str]:
    found = await cluster.execute("Scan", TableName=table, ConsistentRead=strong)
    return {each["pk"]["S"] for each in found["Items"]}


async def is_refused(cluster: SmallCluster) -> None:
    for asked in (
        names(cluster, "Own"),
        names(cluster, "Own", strong=False),
        put(cluster, "Own", "x"),
    ):
        with pytest.raises(
            ValidationException, match=r"KMS key disabled error: .*/own is disabled"
        ):
            await asked
    await put(cluster, "Usual", "a")
