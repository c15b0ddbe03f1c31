"""What the archive gets of an account, and what a restore makes of it."""

from stator_node.features.access.accounts.account_store import AccountStore
from stator_node.features.access.accounts.archived_account import archived_account
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock, MemoryItemStore

CALLER = Caller("key", "111122223333", "us-east-1")


def with_users(*names, disk=None):
    store = AccountStore(disk or MemoryItemStore(), print, ManualClock(), CALLER.account)
    for name in names:
        store.operations()["iam:CreateUser"]({"UserName": name}, CALLER)
    return store


def test_an_account_without_anybody_offers_nothing():
    assert archived_account(with_users()).offer() == {}


def test_a_restore_holds_at_once_and_after_a_restart_and_keeps_who_was_there():
    old, disk = with_users("ann"), MemoryItemStore()
    offered, new = archived_account(old).offer(), with_users("bob", disk=disk)
    for _ in range(2):
        assert archived_account(new).conflicts(offered) == []
        archived_account(new).restore(offered)

    for account in (new.directory.account(), with_users(disk=disk).account):
        assert sorted(each.name for each in account.entities()) == ["ann", "bob"]
        assert account.secret == old.account.secret


def test_a_namesake_in_any_case_is_a_conflict():
    offered = archived_account(with_users("ann", "bob")).offer()
    assert archived_account(with_users("Ann")).conflicts(offered) == ["users/ann"]
