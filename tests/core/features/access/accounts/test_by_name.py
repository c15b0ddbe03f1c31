"""A changed mapping shares its dicts with the one before, which must stay as it was."""

from stator_core.features.access.accounts.by_name import ByName
from stator_core.features.access.accounts.entities import User


def test_a_change_leaves_earlier_mappings_alone():
    users = {f"u{number}": User(name=f"u{number}") for number in range(600)}
    empty, new = ByName(), User(name="u1", id="new")
    full = empty.changed(users.items())

    after = full.changed([("u0", None), ("u1", new), ("absent", None)])

    assert (dict(empty), dict(full)) == ({}, users)
    del users["u0"]
    assert (dict(after), len(after)) == (users | {"u1": new}, 599)


def test_a_name_is_taken_in_any_case_but_is_a_key_only_in_its_own():
    mapping = ByName().changed((name, User(name=name)) for name in ("ann", "Ann"))

    assert (list(mapping), "ann" in mapping) == (["Ann"], False)
    assert mapping.in_any_case("ANN") is mapping["Ann"]
