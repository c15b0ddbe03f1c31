"""A partition key's ceiling, the account's quota, and the order in which limits are reported."""

from math import inf

from stator_core.engine.throttling.allowance import OF_ACCOUNT, Allowance, Limit
from stator_core.engine.throttling.bucket import Bucket
from stator_core.engine.throttling.budget import Budget

HOT, OTHER = b"h" * 12, b"o" * 12


def budget_of(units, is_write=True, account=None):
    own = Bucket(Allowance(units, 300 * units, Limit.PROVISIONED), 1.0, inf, 0.0)
    return Budget(None, is_write, own, account or Bucket(OF_ACCOUNT[is_write], 1.0, inf, 0.0))


def admitted(budget, keys, units, seconds, each_second=5_000):
    total = 0
    for number in range(seconds * each_second):
        key, now = keys(number), number / each_second
        if budget.short_of(key, now) is None:
            budget.spend(key, units, now)
            total += units
    return total


def test_one_partition_key_gets_its_ceiling_whatever_its_sort_keys() -> None:
    keys = lambda number: HOT + b"%d" % number

    assert admitted(budget_of(20_000), keys, 1, 3) == 3 * 1_000
    assert admitted(budget_of(20_000, is_write=False), keys, 1, 3) == 3 * 3_000


def test_a_key_of_an_index_gets_its_ceiling_in_each_of_its_parts() -> None:
    budget = budget_of(20_000)
    budget.part_of = lambda key: key[-1:]

    assert admitted(budget, lambda number: HOT + b"%d" % (number % 2), 1, 3) == 2 * 3 * 1_000


def test_the_same_traffic_over_many_keys_passes_whole() -> None:
    assert admitted(budget_of(20_000), lambda number: b"%12d" % (number % 6), 1, 2) == 10_000


def test_large_items_get_no_more_than_small_ones() -> None:
    assert 20_000 <= admitted(budget_of(20_000), lambda _: HOT, 400, 20, 100) < 20_400


def test_a_hot_key_holds_up_no_other_and_no_scan() -> None:
    budget = budget_of(20_000)
    budget.spend(HOT, 1_000, 0.0)

    assert [budget.short_of(key, 0.5) for key in (HOT, OTHER, b"")] == [Limit.KEY_RANGE, None, None]
    assert budget.short_of(HOT, 1.0) is None


def test_provisioned_tables_share_the_accounts_quota_which_is_reported_first() -> None:
    account = Bucket(OF_ACCOUNT[True], 1.0, inf, 0.0)
    busy, small = budget_of(40_000, account=account), budget_of(1, account=account)
    small.spend(HOT, 1_000, 0.0)
    assert small.short_of(HOT, 0.0) is Limit.PROVISIONED

    busy.spend(b"", 800_000, 0.0)

    assert busy.short_of(OTHER, 0.0) is small.short_of(HOT, 0.0) is Limit.QUOTA
    assert busy.short_of(OTHER, 0.1) is None
