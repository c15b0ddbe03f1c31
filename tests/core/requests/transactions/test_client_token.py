"""Whose a token is."""

from __future__ import annotations

from stator_core.requests.transactions.client_token import token_of


def test_a_token_belongs_to_one_account_and_operation():
    owners = [("1", "A", "t"), ("2", "A", "t"), ("1", "B", "t"), ("1", "A", "u"), ("1", "At", "")]

    assert len({token_of(*owner, []).name for owner in owners}) == len(owners)


def test_another_request_has_the_name_and_another_fingerprint():
    first, second = token_of("1", "A", "t", [1, 2]), token_of("1", "A", "t", [2, 1])

    assert first.name == second.name
    assert first.fingerprint != second.fingerprint
