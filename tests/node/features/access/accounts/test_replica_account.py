"""A gateway takes the account from the system partition only whole and of one revision."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition.head import Head
from stator_core.features.access.accounts.entities import User
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.engine.system_partition.client import AWAY, Page, StoreAway
from stator_node.features.access.accounts.replica_account import ReplicaAccount
from support.access.accounts import NUMBER, Iam
from support.virtual_time import run

HEAD = Head(1, "first", revision=7, account_revision=5)
LATER = replace(HEAD, revision=8, account_revision=8)


class Pages:
    """A system partition that answers with these pages, and is away after the last."""

    def __init__(self, *pages):
        self.view, self._pages = SimpleNamespace(epoch=1), [*pages]

    async def page(self, section, start="", known=None, by=""):
        if not self._pages:
            raise StoreAway(AWAY)
        return self._pages.pop(0)


def reader_of(*pages):
    return ReplicaAccount(Pages(*pages), PoolKey(), NUMBER)


def records_of(user):
    iam = Iam()
    iam.CreateUser(UserName=user)
    return {name: PoolKey().seal(name, it) for name, it in iam.store.cursor("meta", b"", b"\xff")}


def test_pages_are_joined_and_the_account_is_kept_until_its_revision_changes():
    reader = reader_of(
        Page(HEAD, records_of("ann"), "more"),
        Page(HEAD, records_of("bob"), None),
        Page(HEAD, {}, None),
        Page(LATER, records_of("bob"), None),
    )

    account = run(reader.read(None))

    assert account.find(User, "ann") and account.find(User, "bob")
    assert run(reader.read(account)) is account
    assert run(reader.read(account)).find(User, "ann") is None
    assert run(reader.read(account)) is None


@pytest.mark.parametrize(
    "pages",
    [
        [Page(HEAD, {}, "more"), Page(LATER, {}, None)],
        [Page(HEAD, {}, "more")],
    ],
    ids=["changed between pages", "away between pages"],
)
def test_a_part_of_the_account_is_not_used(pages):
    assert run(reader_of(*pages).read(None)) is None


def test_a_record_that_cannot_be_opened_is_logged_once(caplog):
    page = Page(HEAD, {b"name": b"\xffsealed"}, None)
    reader = reader_of(page, page)

    assert [run(reader.read(None)) for _ in range(2)] == [None, None]
    assert caplog.text.count("sealed by a newer version") == 1
