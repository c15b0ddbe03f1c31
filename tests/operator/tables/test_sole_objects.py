"""Looking at objects that rest makes no list call for each of them."""

from collections import Counter

from real_supervisor import NAMESPACE, play
from samples.sample_backups import body_of
from stator_operator.kubernetes.work_queue import Key

NAMES = [f"table-{number}" for number in range(9)]


def listings(kept):
    """By plural. Each page counts, and a page of the fake API has three objects."""
    return Counter(each.plural for each in kept.server.asked if not (each.name or each.is_write))


async def look_at_tables(kept):
    kept.server.asked.clear()
    for name in NAMES:
        await kept.reconcile(Key("Table", NAMESPACE, name))
    return listings(kept)


def test_tables_are_listed_once_and_so_are_the_pods_of_a_pool_without_a_supervisor():
    async def scene(kept):
        kept.reconcile.observer.remembered_seconds = 60.0
        kept.server.remove("pods", NAMESPACE, "default-supervisor-0")
        for name in NAMES:
            kept.put_table(name, tableName=name)

        assert await look_at_tables(kept) == {"tables": 3, "pods": 1}
        assert await look_at_tables(kept) == {}

    play(scene)


def test_objects_that_name_a_table_list_nothing_to_find_its_pool():
    async def scene(kept):
        kept.put_table()
        await kept.until_rest()
        kept.reconcile.observer.remembered_seconds = 60.0
        kept.server.asked.clear()
        for name in NAMES:
            kept.server.put(body_of("Backup", name))
            assert (await kept.look("Backup", name))["status"]["pool"] == "default"

        assert listings(kept) == {}

    play(scene, archive=True)


def test_a_namesake_of_an_object_that_was_the_only_one_is_found_from_both_sides():
    async def scene(kept):
        sole, first = kept.reconcile.observer.sole, kept.put_table("first")
        assert await sole.namesakes(first) == []

        second = kept.put_table("second")
        assert await sole.namesakes(second) == [first]
        assert await sole.namesakes(first) == [second]

        kept.server.remove("tables", NAMESPACE, "first")
        assert await sole.namesakes(second) == []
        kept.server.remove("tables", NAMESPACE, "second")
        assert await sole.known("Table", NAMESPACE, "Music") == []

    play(scene)
