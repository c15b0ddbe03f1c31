"""An id that a client was given never means other names, and inventing names meets a limit."""

from __future__ import annotations

import asyncio
import itertools
from dataclasses import replace

import orjson
import pytest

from stator_core.errors import ServiceUnavailable, ValidationException
from stator_core.features.cache.dax.attribute_lists import OWNER_MAX, free_id
from stator_core.model.formats import item_format
from stator_node.engine.storage.records import Records
from stator_node.features.cache import attribute_lists
from stator_node.features.cache.attribute_lists import KIND, RememberedLists, StoredLists
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock, MemoryItemStore
from stator_node.pending import Pending
from support.access.access_policies import user
from support.virtual_time import run

ADMINISTRATOR = Caller("key", "111122223333", "us-east-1")
ANN, BOB = (replace(ADMINISTRATOR, principal=user("1", name=name)) for name in ("ann", "bob"))
AB = "a", "b"
# A third of an owner's bytes, and a little less.
LARGE = [(f"{number}".ljust(OWNER_MAX.bytes // 3 - 100, "x"),) for number in range(13)]


class Pool:
    """A control role over this store, and one gateway."""

    def __init__(self, store=None, clock=None):
        self.store, self.clock, self.asked = store or MemoryItemStore(), clock or ManualClock(), 0
        kept = [int(key[-24:], 16) for key, _ in self.store.cursor("meta", b"", b"\xff")]
        numbers = itertools.count(max(kept, default=-1) + 1)
        records = Records(self.store, KIND, lambda _: None)
        self.stored = StoredLists(records, self.clock, lambda size: next(numbers).to_bytes(size))
        self.define = self.stored.define
        self.gateway = RememberedLists(self._define, self.clock.monotonic)

    def _define(self, body, caller):
        self.asked += 1
        return self.define(orjson.loads(orjson.dumps(body)), caller)

    def _looked_up(self, look, complete, caller):
        async def request():
            look(lookup := self.gateway.lookup(caller))
            await asyncio.sleep(1)  # A report runs beside the request.
            if lookup.is_missing:
                await complete(lookup, caller)
            return look(lookup)

        return run(request())

    def ids(self, *lists, caller=ANN):
        return self._looked_up(lambda it: [*map(it.id_of, lists)], self.gateway.complete, caller)

    def answered(self, *lists):
        complete = self.gateway.complete_answer
        return self._looked_up(lambda it: [*map(it.id_of, lists)], complete, ANN)

    def names(self, list_id):
        return self._looked_up(lambda it: it.names_of(list_id), self.gateway.complete, ANN)


def test_the_record_is_of_version_1_and_its_key_tells_nothing():
    (pool := Pool()).ids(AB, caller=ADMINISTRATOR)

    [(key, stored)] = pool.store.cursor("meta", b"", b"\xff")

    assert key == b"attribute-list/" + b"0" * 24
    assert item_format.payload_of(key, stored) == (
        b'{"version":1,"record":{"id":1582979377577579,"names":["a","b"],"owner":"administrators",'
        b'"used_day":20833}}'
    )


def test_a_list_survives_a_power_cut_and_is_asked_for_once():
    [list_id] = (pool := Pool()).ids(AB)
    pool.store.lose_power()
    again = Pool(pool.store)

    assert (again.names(list_id), again.ids(AB), again.asked) == (AB, [list_id], 1)


def test_no_id_is_given_while_the_disk_is_full():
    (pool := Pool()).store.fail_with = "full"
    with pytest.raises(ServiceUnavailable):
        pool.ids(AB)

    pool.store.fail_with = None
    [list_id] = pool.ids(AB)
    assert Pool(pool.store).names(list_id) == AB


def test_two_lists_of_one_hash_get_two_ids():
    (pool := Pool()).stored.restore({"r": {"id": free_id(AB, ()), "names": ["z"], "owner": ""}})

    [list_id] = pool.ids(AB)

    assert (pool.names(list_id), pool.names(free_id(AB, ()))) == (AB, ("z",))


def test_who_invents_names_is_stopped_alone_also_after_a_restart():
    (pool := Pool()).ids(*((f"name-{number}",) for number in range(OWNER_MAX.lists)))
    pool = Pool(pool.store)

    with pytest.raises(ValidationException, match="5000 lists and 2 MB for one user or role"):
        pool.ids(AB)
    assert pool.ids(("name-7",)) and pool.ids(AB, caller=BOB) == pool.ids(AB)


def test_all_together_have_a_limit_too():
    pool = Pool()
    callers = [replace(ANN, principal=user("1", name=f"{at // 3}")) for at in range(13)]
    for names, caller in zip(LARGE[:12], callers, strict=False):
        pool.ids(names, caller=caller)

    with pytest.raises(ValidationException, match="for all clients together"):
        pool.ids(LARGE[12], caller=callers[12])


def test_answers_go_on_without_room_and_take_none_from_writers():
    pool = Pool()

    ids = [pool.answered(each)[0] for each in LARGE[:6]]

    assert ids == [free_id(each, ()) for each in LARGE[:6]]
    assert (list(pool.gateway.unstored.names), pool.asked) == (ids[3:], 4)
    assert pool.ids(LARGE[5]) == ids[5:]


def test_an_answer_does_not_wait_for_a_silent_supervisor_and_asks_again_later():
    (pool := Pool()).define = lambda *_: Pending()
    [list_id] = pool.answered(AB)

    pool.define = pool.stored.define
    pool.clock.advance(attribute_lists.PAUSE_SECONDS)

    assert pool.answered(AB) == [list_id]
    assert Pool(pool.store).names(list_id) == AB


def test_a_restore_brings_the_lists_back_once_and_without_it_an_id_is_refused():
    [list_id] = (old := Pool()).ids(AB)
    new = Pool()
    with pytest.raises(ValidationException, match="make a new client"):
        new.names(list_id)

    for _ in range(2):
        new.stored.restore(old.stored.archived())

    assert (Pool(new.store).names(list_id), len(new.stored.archived())) == (AB, 1)


def test_the_archive_is_offered_many_lists_less_often():
    (pool := Pool()).ids(LARGE[0])
    pool.stored.archived()
    pool.ids(AB)

    assert len(pool.stored.archived()) == 1
    pool.clock.advance(OWNER_MAX.bytes / attribute_lists.ARCHIVED_BYTES_PER_SECOND)
    assert len(pool.stored.archived()) == 2


DAY = attribute_lists.DAY_SECONDS


def test_lists_unused_for_a_week_make_room_and_those_in_use_stay_also_after_a_restart():
    pool = Pool()
    busy, oldest = pool.ids(*LARGE[:2])
    for day in range(9):
        pool.clock.advance(DAY)
        assert pool.names(busy) == LARGE[0]  # The gateway remembers it, and reports its use.
        if day == 0:
            [newer] = pool.ids(LARGE[2])
        elif day == 6:
            with pytest.raises(ValidationException, match="not been used for 7 days"):
                pool.ids(LARGE[3])
    assert list(pool.gateway.known.names) == [busy]
    pool.clock.advance(DAY)
    pool = Pool(pool.store, pool.clock)

    [new] = pool.ids(LARGE[3])

    with pytest.raises(ValidationException, match="make a new client"):
        pool.names(oldest)
    assert {each["id"] for each in pool.stored.archived().values()} == {busy, newer, new}
    assert pool.ids(LARGE[1]) == [oldest]
    assert Pool(pool.store).names(busy) == LARGE[0]


def test_a_full_pool_takes_the_unused_lists_of_other_owners():
    store = MemoryItemStore()
    today = int(Pool().clock.now() // DAY)
    others = {
        f"{at:024x}": {
            "id": free_id(names, ()),
            "names": names,
            "owner": f"{at // 3}",
            "used_day": today,
        }
        for at, names in enumerate(LARGE[:12])
    }
    Records(store, KIND, lambda _: None).save(others)
    with pytest.raises(ValidationException, match="for all clients together"):
        (pool := Pool(store)).ids(LARGE[12])
    pool.clock.advance(8 * DAY)
    pool = Pool(store, pool.clock)

    assert pool.ids(LARGE[12]) and len(pool.stored.archived()) == 12


def test_the_log_and_a_metric_tell_before_a_limit_is_met(caplog):
    def fullness():
        _, family = pool.stored.families()
        return {labels["limit"]: round(share, 2) for labels, share in family.samples}

    (pool := Pool()).ids(*((f"name-{number}",) for number in range(3999)))
    assert not caplog.messages
    for name in "ab":
        pool.ids((name,))

    [said] = caplog.messages
    assert f"take 80% of the room for {ANN.principal.arn}" in said
    assert fullness() == {"owner": 0.8, "pool": 0.08}
    pool.clock.advance(8 * DAY)
    assert fullness() == {"owner": 0, "pool": 0}
