"""A restored user may do only what both states of the account allow."""

import json
from dataclasses import replace

import pytest

from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import Group, ManagedPolicy, Provider, Role, User
from stator_core.features.access.accounts.revocations import with_revocations
from support.access.access_policies import allow, deny, document

GET, PUT, SCAN = ACTIONS = [f"dynamodb:{each}" for each in ("GetItem", "PutItem", "Scan")]
ALL = {"own": document(allow())}


def ann(**members):
    return User(name="ann", id="AIDAANN", **members)


def own(*statements):
    return ann(inline={"own": document(*statements)})


def managed(name, *statements):
    return ManagedPolicy(name=name, id=name, versions={"v1": {"document": document(*statements)}})


def group(*statements, name="team"):
    return Group(name=name, id="AGPATEAM", inline={"own": document(*statements)})


def permitted(entities):
    account = Account.of("123456789012", entities)
    principal = account.principal_of(account.find(User, "ann"))

    def says(policies, action):
        effects = [
            s.allows for it in policies for s in it.policy.statements if s.names_action(action)
        ]
        return bool(effects) and all(effects)

    bounds = [principal.policies, *([[principal.boundary]] if principal.boundary else [])]
    return {action for action in ACTIONS if all(says(each, action.lower()) for each in bounds)}


STATES = {
    "nothing": [ann()],
    "all": [ann(inline=ALL)],
    "inline": [own(allow([GET, PUT]))],
    "denied": [own(allow(), deny(SCAN))],
    "built in": [ann(attached=("aws/AmazonDynamoDBReadOnlyAccess",))],
    "attached": [ann(attached=("p",)), managed("p", allow([PUT, SCAN]))],
    "other version": [ann(attached=("p",)), managed("p", allow(), deny(PUT))],
    "attached Deny": [ann(inline=ALL, attached=("d",)), managed("d", deny(GET))],
    "member": [ann(groups=("team",)), group(allow([GET, SCAN]))],
    "renamed group": [ann(groups=("crew",)), group(allow(SCAN), name="crew")],
    "group's Deny": [
        ann(inline=ALL, groups=("denied",)),
        replace(group(deny(PUT)), name="denied", id="D"),
    ],
    "bounded": [ann(inline=ALL, boundary="b"), managed("b", allow([GET, PUT]))],
    "other boundary": [ann(inline=ALL, boundary="c"), managed("c", allow([PUT, SCAN]))],
}


@pytest.mark.parametrize("then", STATES)
def test_a_user_may_do_what_both_states_allow(then):
    for name, now in STATES.items():
        restored = with_revocations(STATES[then], now)
        assert permitted(restored) == permitted(STATES[then]) & permitted(now), name
    assert sorted(with_revocations(STATES[then], STATES[then]), key=str) == sorted(
        STATES[then], key=str
    )


def test_a_declared_policy_that_came_or_went_may_be_a_deny():
    states = [ann(inline=ALL)], [ann(inline=ALL, attached=("declared",))]
    assert not permitted(with_revocations(*states))
    assert not permitted(with_revocations(*states[::-1]))


@pytest.mark.parametrize(
    "change", [{"tags": {}}, {"tags": {"team": "ops"}}, {"name": "anna"}, {"path": "/left/"}]
)
def test_a_user_or_role_with_another_arn_or_other_tags_is_refused(change):
    user = ann(inline=ALL, tags={"team": "pay"})
    trust = document({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "*"}})
    role = Role(name="r", id="AROA", trust=trust, tags=user.tags)

    assert permitted(with_revocations([user], [user])) == set(ACTIONS)
    assert not permitted(with_revocations([user], [replace(user, **change)]))
    assert "Deny" in with_revocations([role], [replace(role, **change)])[0].inline["Restored"]


def test_a_role_trusts_and_a_provider_serves_only_those_of_both_states():
    def state(*names):
        arns = [f"arn:aws:iam::123456789012:user/{each}" for each in names]
        trust = document(
            {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": arns}}
        )
        return [Role(name="r", id="AROA", trust=trust), Provider(name="issuer", audiences=names)]

    role, provider = with_revocations(state("ann", "bob"), state("bob", "eve"))

    (statement,) = json.loads(role.trust)["Statement"]
    assert (statement["Principal"]["AWS"][-4:], provider.audiences) == ("/bob", ("bob",))
    assert with_revocations(state("ann"), []) == []
