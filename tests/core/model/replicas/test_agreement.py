"""Facts merge in any order, and are stored as they were."""

from itertools import count, permutations

import pytest

from stator_core.errors import ValidationException
from stator_core.features.global_tables.membership import membership
from stator_core.model.replicas.agreement import Agreement, Member, State
from stator_core.model.tables.replication import region_number
from stator_core.model.tables.table import from_json, to_json
from support.engine.scripted_links import music


def pair(other="east"):
    agreement = membership.founded(music(), "w", "west", "w:1", 5)
    membership.invite(agreement, Member("e", other, "e:1", "id", "w", True, 6000, State.ACTIVE))
    return agreement


def test_the_order_of_messages_does_not_matter():
    copies = [pair() for _ in range(3)]
    for each, name, state in zip(copies, "abc", list(State)[-3:], strict=True):
        each.put("expires_by:", name, 9)
        each.move("e", state)
    for order in permutations(copies):
        merged = pair()
        for each in order:
            merged.merge(each.facts)
        assert merged.digest() == copies[2].digest() != pair().digest()


def test_a_change_beats_what_it_replaces_whatever_the_clock_says():
    changed = pair()
    changed.put("mode:", "PROVISIONED", 1)
    changed.merge(pair().facts)
    assert changed.get("mode:") == "PROVISIONED"


def test_the_stored_form():
    table = membership.described(music(), pair(), {}, 7)
    assert from_json(to_json(table)) == table
    assert to_json(table).keys() == to_json(music()).keys()
    facts = Agreement.of(table).facts
    told = {"region": "east", "endpoint": "e:1", "table_id": "id", "source": "w"}
    assert facts["member:e"] == [0, "", told | {"is_made": True, "added": 6000}]
    assert (facts["state:e"], facts["mode:"]) == ([30, "", None], [5000, "w", "PAY_PER_REQUEST"])


def test_two_names_with_one_number_are_refused():
    number = region_number("west")
    twin = next(f"r{n}" for n in count() if region_number(f"r{n}") == number)
    with pytest.raises(ValidationException, match="same hash"):
        pair(twin)
