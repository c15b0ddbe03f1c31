"""A change costs the same in a large account, and gateways that follow changes end up equal."""

import json
import sys
import tracemalloc

import pytest

from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.features.access.accounts import account_store
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.account_sync import AccountSync
from stator_node.interfaces import Caller
from support.access.accounts import ARN, NUMBER, Iam, document, trust
from support.virtual_time import run

POLICY = f"{ARN}policy/reading"


class Pool:
    """A supervisor's account, and a gateway that fetches after each change."""

    def __init__(self):
        self.iam, self.sent = Iam(), 0
        self.operations = self.iam.book.operations()
        self.directory = AccountCache(self.iam.clock)
        self.fetching = AccountSync(self.directory, self.ask, self.iam.clock, NUMBER)
        self.iam.policy()
        self.iam.CreateGroup(GroupName="all")

    async def ask(self, _code, body, _seconds):
        asked = json.loads(body)
        told = self.iam.book.tell(asked)
        self.sent += len(told)
        return Answer(Status.RESULT, told)

    def change(self, operation, **body):
        return json.loads(self.operations[f"iam:{operation}"](body, Caller("A", NUMBER, "")))

    def hire(self, name):
        self.change("CreateUser", UserName=name)
        self.change("CreateAccessKey", UserName=name)
        self.change("AddUserToGroup", UserName=name, GroupName="all")
        self.change("AttachUserPolicy", UserName=name, PolicyArn=POLICY)

    async def every_kind_of_change(self):
        async def change(operation, **body):
            answer = self.change(operation, **body)
            assert await self.fetching.fetch()
            return answer

        await change("CreateUser", UserName="ann")
        key = (await change("CreateAccessKey", UserName="ann"))["AccessKey"]["AccessKeyId"]
        await change("CreateRole", RoleName="r", AssumeRolePolicyDocument=trust(f"{ARN}user/ann"))
        await change("CreatePolicy", PolicyName="own", PolicyDocument=document())
        await change("CreateGroup", GroupName="few")
        await change("AddUserToGroup", UserName="ann", GroupName="all")
        await change("AttachUserPolicy", UserName="ann", PolicyArn=POLICY)
        await change("UpdateUser", UserName="ann", NewUserName="Ann")
        await change("DetachUserPolicy", UserName="ann", PolicyArn=POLICY)
        await change("RemoveUserFromGroup", UserName="ann", GroupName="all")
        await change("DeleteAccessKey", UserName="ann", AccessKeyId=key)
        await change("DeleteUser", UserName="ann")
        await change("DeleteRole", RoleName="r")
        await change("DeletePolicy", PolicyArn=f"{ARN}policy/own")
        await change("DeleteGroup", GroupName="few")

    def is_followed(self):
        sides = self.directory.account(), self.iam.book.account
        return json.loads(json.dumps(sides[0].members())) == json.loads(
            json.dumps(sides[1].members())
        )


async def work_among(users):
    """Steps of Python, bytes that are fetched, and bytes of memory, which a copy in C needs too."""
    pool, steps = Pool(), 0
    for number in range(users):
        pool.hire(f"user-{number}")
    await pool.every_kind_of_change()  # Caches are filled.

    def step(*_):
        nonlocal steps
        steps += 1
        return step

    pool.sent, before = 0, sys.gettrace()
    tracemalloc.start()
    sys.settrace(step)
    try:
        await pool.every_kind_of_change()
        return steps, pool.sent, tracemalloc.get_traced_memory()[1]
    finally:
        sys.settrace(before)
        tracemalloc.stop()


@pytest.mark.parametrize(
    "users", [300, pytest.param(4_999, marks=[pytest.mark.long, pytest.mark.thorough])]
)
def test_a_change_is_the_same_work_among_many_users(users):
    few, many = run(work_among(10)), run(work_among(users))

    assert many[0] < 1.05 * few[0]
    assert many[1] == few[1]
    assert many[2] < 1.5 * few[2]


def test_a_gateway_has_what_the_supervisor_has():
    async def story():
        pool = Pool()
        pool.hire("bob")
        pool.iam.CreateUser(UserName="eve")
        await pool.every_kind_of_change()
        assert pool.is_followed()

        pool.iam.book.declare({"users": {"EVE": {}}})
        await pool.fetching.fetch()
        pool.change("UpdateUser", UserName="bob", NewUserName="BOB")
        pool.change("UpdateGroup", GroupName="all", NewGroupName="everybody")
        pool.change("DeleteUser", UserName="eve")
        await pool.fetching.fetch()

        assert pool.is_followed()
        users = pool.directory.account().users
        assert {name: it.groups for name, it in users.items()} == {"BOB": ("everybody",), "EVE": ()}

    run(story())


@pytest.mark.long
def test_a_gateway_that_is_far_behind_gets_the_whole_account():
    async def story():
        pool = Pool()
        await pool.fetching.fetch()
        for number in range(account_store.CHANGES_KEPT_MAX + 1):
            pool.change("UpdateGroup", GroupName="all", NewPath=f"/{number}/")
        await pool.fetching.fetch()

        assert pool.is_followed()
        assert pool.sent < 5_000

    run(story())
