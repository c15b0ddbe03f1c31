"""Ids follow from the names; lists have limits, and are forgotten by their last use."""

from __future__ import annotations

import pytest

from stator_core.errors import ValidationException
from stator_core.features.cache.dax import attribute_lists
from stator_core.features.cache.dax.attribute_lists import Amount, Lists, Lookup, free_id


def test_ids_never_change():
    assert free_id(("a", "b"), ()) == 0x59FB61B7CBE6B
    assert free_id(("b", "a"), ()) != free_id(("a", "b"), ()) != free_id(("ab",), ())


def test_a_list_keeps_its_id_and_yields_to_another_that_has_it():
    own = free_id(("a",), ())
    assert free_id(("a",), [{own: ("a",)}]) == own
    assert free_id(("a",), [{}, {own: ("other",)}]) != own


@pytest.mark.parametrize(
    "of_owner, of_pool, said",
    [
        (Amount(5_001, 0), Amount(), "5000 lists and 2 MB for one user or role"),
        (Amount(1, 2 * 2**20 + 1), Amount(), "for one user or role"),
        (Amount(), Amount(50_001, 0), "50000 lists and 8 MB for all clients together"),
    ],
)
def test_a_refusal_states_the_limit(of_owner, of_pool, said):
    attribute_lists.check_room(attribute_lists.OWNER_MAX, attribute_lists.POOL_MAX)
    with pytest.raises(ValidationException, match=said):
        attribute_lists.check_room(of_owner, of_pool)


def test_the_list_unused_longest_is_forgotten_but_not_by_a_lookup_that_has_met_it():
    (lists := Lists()).add([(10, ("a",)), (11, ("b",)), (12, ("c",))])
    lookup = Lookup(lists)
    lookup.id_of(("a",))

    lists.trim(Amount(2, 1_000))
    assert list(lists.ids) == [("a",), ("c",)]
    lists.trim(Amount())
    assert (lists.amount, lookup.names_of(10)) == (Amount(), ("a",))


def test_a_lookup_notes_all_that_it_misses():
    lookup = Lookup(Lists())
    assert (lookup.id_of(()), lookup.names_of(1), lookup.is_missing) == (1, (), False)
    lookup.id_of(("a",))
    lookup.names_of(11)

    with pytest.raises(ValidationException, match="make a new client"):
        lookup.learn([(10, ("a",))])
    lookup.learn([(11, ("b",))])
    assert (lookup.id_of(("a",)), lookup.names_of(11), lookup.is_missing) == (10, ("b",), False)
