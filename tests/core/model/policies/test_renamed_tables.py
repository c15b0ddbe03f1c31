"""A policy says of a table's new name what it said of the old one."""

import json
from dataclasses import replace
from itertools import product

import pytest

from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.principal import Named, administrator
from stator_core.model.policies.renamed_tables import lapsing, renamed
from support.access.access_policies import document

HEAD = "arn:aws:dynamodb:us-east-1:111122223333:"
TABLE = f"{HEAD}table/"


def policy(pattern, member="Resource", effect="Deny", **more):
    return document({"Effect": effect, "Action": "dynamodb:*", member: pattern, **more})


def covered(text, name):
    resources = parse(text, Kind.RESOURCE, stored=True).statements[0].resources
    parts = "", "/index/a", "/index/b", "/index/ab", "/index/bab"
    return [resources.cover(TABLE + name + part, {}) for part in parts]


@pytest.mark.parametrize("old, new", [("ab", "b"), ("a", "ab"), ("aba", "bab")])
@pytest.mark.parametrize("start", [TABLE, "arn:*:dynamodb:*:*:*"])
def test_every_short_pattern_covers_the_same_parts_afterwards(start, old, new):
    for pieces in product(("", "a", "b", "*", "?", "/index/"), repeat=3):
        text = policy(start + "".join(pieces), Principal="*")
        assert covered(renamed(text, old, new), new) == covered(text, old), pieces


@pytest.mark.parametrize("member", ["Resource", "NotResource"])
def test_usual_arns_stay_readable(member):
    def arns(name):
        own = f"arn:aws:dynamodb:*:${{aws:PrincipalAccount}}:table/{name}/index/${{aws:username}}"
        return [TABLE + name, f"{TABLE}{name}/index/*", f"{TABLE}*", f"{TABLE}Other", "*", own]

    text = renamed(policy(arns("Music"), member, Principal="*"), "Music", "Back")
    assert json.loads(text)["Statement"][0][member] == arns("Back")


def test_a_variable_in_the_name_cannot_be_moved():
    with pytest.raises(ValueError, match="variable"):
        renamed(policy(TABLE + "${aws:username}*", Principal="*"), "Music", "Back")


@pytest.mark.parametrize(
    "effect, member, pattern, lapses",
    [
        ("Deny", "Resource", "red.a", True),
        ("Deny", "Resource", "red.a/index/by-*", True),
        ("Deny", "Resource", "red.a/stream/*", True),
        ("Deny", "Resource", "${aws:PrincipalTag/team}.*", True),
        ("Deny", "Resource", "*.a", False),
        ("Deny", "Resource", "blue.a", False),
        ("Deny", "NotResource", "blue.*", True),
        ("Deny", "NotResource", "green.*", False),
        ("Allow", "NotResource", "red.*", True),
        ("Allow", "Resource", "blue.*", False),
    ],
)
def test_a_users_restriction_lapses_if_it_misses_the_new_name(effect, member, pattern, lapses):
    own = Named("own", parse(policy(TABLE + pattern, member, effect), Kind.IDENTITY))
    user = replace(administrator("111122223333"), policies=(own,), tags={"team": "red"})
    assert bool(lapsing(user, f"{TABLE}red.a", f"{TABLE}blue.a")) == lapses
