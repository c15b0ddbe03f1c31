"""Who names a policy or a user, which decides whether it can be deleted."""

from stator_core.features.access.accounts.entities import ManagedPolicy, Role, User
from stator_core.features.access.accounts.references import References
from support.access.accounts import trust


def test_a_declared_user_names_only_a_declared_policy():
    made, declared = (
        User(name="a", attached=("P",)),
        User(name="b", attached=("p",), is_declared=True),
    )
    references = References([made, declared])

    for is_declared, users in ((False, [made]), (True, [made, declared])):
        policy = ManagedPolicy(name="p", versions={}, is_declared=is_declared)
        assert list(references.to(policy, "attached")) == users
        assert references.count(policy, "boundary") == 0
    assert references.made == {"users": 1}


def test_a_role_that_names_a_user_twice_is_removed_without_the_others():
    twice, once = Role(name="a", trust=trust("arn", "ARN")), Role(name="b", trust=trust("arn"))
    references = References([twice, once, Role(name="unreadable", trust="{")])

    references.remove(twice)

    assert list(references.to(User(name="ann"), "trusted", "arn")) == [once]
