"""The records of objects outlast their supervisor, and stay within their bytes."""

from types import SimpleNamespace
from uuid import UUID

import pytest

from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from stator_node.features.operator_api.object_records import DELETED_SECONDS, OperatorObjects, Room
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from stator_operator.access.past import UID_WITH_SECRET
from support.virtual_time import run


class Pool:
    """Another supervisor answers each request. It has room for three records, two of a team."""

    def __init__(self):
        self.store, self.seen, self.now, self.writes_left = MemoryItemStore(), 0, 0, 100

    def write(self, operations, *, sync):
        self.writes_left -= 1
        if self.writes_left == -1:
            raise StorageFailed("the disk is full")
        self.store.write(operations, sync=sync)

    def started(self):
        store = SimpleNamespace(cursor=self.store.cursor, write=self.write)
        life, clock = SimpleNamespace(storage_failed=print), SimpleNamespace(now=lambda: self.now)
        return OperatorObjects(store, life, clock, Room(record=260, namespace=520, pool=730))

    def ask(self, method, name, **members):
        path, query = ("objects", "Backup", *name.split("/")), {"seen": str(self.seen)}
        handler = self.started().handlers()[method, "objects", len(path)]
        answer = run(handler(OperatorRequest(method, path, query, members)))
        self.seen = answer.get("seen", self.seen)
        return answer.get("records")

    def bind(self, name, uid="1", is_archived=True):
        more = {"created": "", "subject": "", "claimed": "", "is_archived": is_archived}
        return self.ask("PUT", name, uid=uid, **more)[0]


def test_only_deleted_objects_make_room_and_a_full_team_leaves_room_for_another():
    pool = Pool()
    pool.bind("red/a"), pool.bind("red/b")
    with pytest.raises(Refused, match="of namespace red"):
        pool.bind("red/c")
    pool.bind("blue/a")
    with pytest.raises(Refused, match="of the pool"):
        pool.bind("blue/b")
    with pytest.raises(Refused, match="at most 260"):
        pool.ask("POST", "blue/a", uid="1", facts={"a": "x" * 100})

    pool.ask("DELETE", "red/a", uid="1")
    pool.bind("red/c")

    assert pool.ask("GET", "red/a") == []


def test_a_pool_that_a_restore_has_overfilled_still_saves_that_a_key_has_its_secret():
    old, new = Pool(), Pool()
    old.bind("red/c"), new.bind("red/a"), new.bind("red/b")
    new.started().archived().restore(old.started().archived().offer())
    facts = {UID_WITH_SECRET: str(UUID(int=1))}

    new.ask("POST", "red/a", uid="1", facts=facts)

    assert new.ask("GET", "red/a")[0]["facts"] == facts


def test_the_record_of_a_deleted_object_expires():
    pool = Pool()
    for name in ("red/a", "red/b", "blue/a"):
        pool.bind(name)
        pool.ask("DELETE", name, uid="1")
        pool.now += DELETED_SECONDS

    assert [len(pool.ask("GET", name)) for name in ("red/a", "red/b")] == [0, 1]


@pytest.mark.parametrize("writes", [0, 1])
def test_a_failed_write_turns_no_forgotten_object_into_a_deleted_one(writes):
    pool = Pool()
    pool.bind("red/a")
    pool.seen, pool.writes_left = 0, writes
    with pytest.raises(StorageFailed):
        pool.bind("red/b")
    pool.bind("red/b")

    assert pool.ask("DELETE", "red/a", uid="1")[0]["state"] == "forgotten"
    assert pool.bind("red/a", uid="2")["identity"] == "1"


def test_a_restore_from_the_archive_replaces_only_records_without_facts():
    old, new = Pool(), Pool()
    old.bind("blue/a", is_archived=False)
    for name in ("red/a", "red/b"):
        old.bind(name), new.bind(name, uid="2")
        old.ask("POST", name, uid="1", facts={"n": 1})
    new.ask("POST", "red/b", uid="2", facts={"n": 2})

    new.started().archived().restore(old.started().archived().offer())

    assert [new.bind(it, uid="2")["facts"] for it in ("red/a", "red/b")] == [{"n": 1}, {"n": 2}]
    assert new.ask("GET", "blue/a") == []
