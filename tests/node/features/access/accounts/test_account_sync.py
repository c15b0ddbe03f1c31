"""A gateway follows its supervisor's account, whether that answers or is away."""

import asyncio
import json

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.features.access.accounts.account_cache import AccountCache
from stator_node.features.access.accounts.account_sync import AccountSync
from stator_node.interfaces import Caller
from support.access.accounts import NUMBER, Iam, refused
from support.virtual_time import run

AWAY = Answer(Status.UNAVAILABLE, b"")
UNREADABLE = Answer(Status.RESULT, b'{"users":3}')


class Gateway:
    """`instead`: what its supervisor answers, if not the account."""

    def __init__(self, iam, instead=None, has_supervisor=True, **options):
        self.iam, self.instead, self.snapshots = iam, instead, 0
        self.now = self.monotonic = asyncio.get_running_loop().time
        self.directory = AccountCache(self, patience_seconds=60)
        self.fetching = AccountSync(self.directory, self.ask, self, NUMBER, **options)
        self.tasks = [asyncio.create_task(self.fetching.run())] if has_supervisor else []
        if not has_supervisor:
            self.fetching.do_without()

    async def ask(self, code, body, seconds):
        answer = self.instead or Answer(Status.RESULT, self.iam.book.tell(json.loads(body)))
        self.snapshots += answer.body != b"{}"
        await asyncio.sleep(0.01)
        return answer


def test_a_change_holds_within_a_round_and_only_changes_are_sent():
    async def story():
        gateway = Gateway(iam := Iam())
        await gateway.fetching.first()
        key = iam.user_with_key()
        await asyncio.sleep(1.1)
        assert gateway.directory.find(key, "")
        gateway.directory.used(key, "sts", "eu-west-1")
        await asyncio.sleep(120)

        assert gateway.snapshots == 2 and gateway.directory.age() < 1.1
        assert (
            iam.GetAccessKeyLastUsed(AccessKeyId=key)["AccessKeyLastUsed"]["ServiceName"] == "sts"
        )
        assert gateway.directory.uses == {}

    run(story())


def test_a_change_holds_at_the_gateway_that_answers_it():
    async def story():
        gateway = Gateway(iam := Iam())
        await gateway.fetching.first()
        create = gateway.fetching.following(iam.book.operations())["iam:CreateUser"]

        await create({"UserName": "ann"}, Caller("", NUMBER, ""))

        assert "ann" in gateway.directory.account().users

    run(story())


@pytest.mark.parametrize("instead", [AWAY, UNREADABLE])
def test_what_is_known_holds_for_the_patience_and_again_when_the_supervisor_is_back(instead):
    async def story():
        gateway, changes = Gateway(iam := Iam()), []
        key = iam.user_with_key()
        await gateway.fetching.first()
        gateway.instead = instead
        gateway.directory.watch(lambda: changes.append(1))

        await asyncio.sleep(59)
        assert gateway.directory.find(key, "") and not changes
        await asyncio.sleep(2)
        assert changes == [1]
        with refused("ServiceUnavailable"):
            gateway.directory.find(key, "")
        gateway.instead = None
        await asyncio.sleep(1)
        assert gateway.directory.find(key, "")

    run(story())


def test_without_a_supervisor_a_key_is_unknown():
    async def story():
        gateway = Gateway(Iam(), has_supervisor=False)
        await asyncio.sleep(100)

        assert gateway.directory.find("KEY", "") is None

    run(story())


def test_a_gateway_starts_without_its_supervisor_and_says_once_why_it_waits(caplog):
    async def story():
        gateway = Gateway(Iam(), AWAY)
        await gateway.fetching.first()

        assert gateway.now() < 1.5
        with refused("ServiceUnavailable", "not yet heard"):
            gateway.directory.find("KEY", "")
        await asyncio.sleep(30)
        assert caplog.text.count("neither a supervisor nor a majority") == 1

    run(story())


def test_a_new_gateway_serves_users_only_once_it_knows_the_tables_policies():
    tries = []

    async def learn():
        tries.append(await asyncio.sleep(1))
        if len(tries) == 1:
            raise ServiceUnavailable("No pod has reported yet.")

    async def story():
        key = (iam := Iam()).user_with_key()
        gateway = Gateway(iam, before_users=learn)
        await asyncio.sleep(2)
        with pytest.raises(ServiceUnavailable):
            gateway.directory.find(key, "")
        await asyncio.sleep(5)

        assert gateway.directory.find(key, "") and len(tries) == 2

    run(story())
