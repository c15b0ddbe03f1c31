"""Only the latest epoch writes, each write is done once, and a lease ends unless it is renewed."""

import pytest

from stator_core.engine.system_partition import head, records
from stator_core.engine.system_partition.head import (
    FINDING_SECONDS,
    HEAD_KEY,
    LEASE_SECONDS,
    Head,
    Lease,
)
from stator_core.engine.system_partition.records import Section

LED = Head(epoch=2, supervisor="a", revision=7, account_revision=5)
GOLDEN = (
    "3fb2b109a92b87e50100000000000000000000000000004a7b2276657273696f6e223a312c2265706f636822"
    "3a322c2273757065727669736f72223a2261222c227265766973696f6e223a372c226163636f756e745f7265"
    "766973696f6e223a357d"
)
WITH_IS_WHOLE = (
    "58205a9665c056840100000000000000000000000000005a7b2276657273696f6e223a312c2265706f636822"
    "3a322c2273757065727669736f72223a2261222c227265766973696f6e223a372c226163636f756e745f7265"
    "766973696f6e223a352c2269735f77686f6c65223a747275657d"
)


def test_version_1_keeps_its_bytes():
    assert LED.stored().hex() == GOLDEN
    assert head.read(bytes.fromhex(GOLDEN)) == head.read(bytes.fromhex(WITH_IS_WHOLE)) == LED
    assert head.read(None) == Head()
    with pytest.raises(ValueError, match="of version 2"):
        head.from_json(LED.to_json() | {"version": 2})


def test_of_two_claims_on_one_epoch_the_first_counts():
    first = LED.claimed("b", after=2, epoch=3)
    assert first == Head(3, "b", 7, 5)
    assert first.claimed("c", after=2, epoch=3) == first
    assert first.claimed("c", after=3, epoch=3) == first


@pytest.mark.parametrize("epoch, revision", [(1, 8), (3, 8), (2, 7), (2, 9)])
def test_a_write_of_another_epoch_or_out_of_turn_changes_nothing(epoch, revision):
    assert LED.written(epoch, revision, of_account=True) == LED


def test_the_next_write_counts_and_says_when_the_account_changed():
    assert LED.written(2, 8, of_account=False) == Head(2, "a", 8, 5)
    assert LED.written(2, 8, of_account=True) == Head(2, "a", 8, 8)


def test_the_catalogs_version_names_its_last_write_with_the_epoch_and_is_stored():
    written = LED.written(2, 8, of_account=False, of_catalog=True)
    later = head.read(written.written(2, 9, of_account=True).stored())
    rewound = LED.claimed("b", after=2, epoch=3).written(3, 8, of_account=False, of_catalog=True)

    assert written.catalog_version == later.catalog_version == "2.8"
    assert rewound.catalog_version == "3.8"


def test_a_lease_lasts_from_its_renewal_or_until_its_release():
    lease = Lease()
    lease.renew(1, 100.0)
    assert not lease.is_free(LED, 1, 99.9 + LEASE_SECONDS)
    assert lease.is_free(LED, 1, 100.0 + LEASE_SECONDS)
    lease.renew(1, 200.0)
    lease.release(1, 200.5)
    assert lease.is_free(LED, 1, 200.5)


def test_in_a_new_term_the_supervisor_has_time_to_find_the_leader():
    lease = Lease()
    lease.renew(1, 0.0)
    assert not lease.is_free(LED, 3, 100.0)
    assert lease.is_free(LED, 3, 100.0 + FINDING_SECONDS)
    assert Lease().is_free(Head(), 1, 0.0) and not Lease().is_free(LED, 1, 100.0)


def test_a_lease_counts_its_renewals():
    lease = Lease()
    for now in range(3):
        lease.renew(2, now)
    assert lease.renewals == 3


def test_the_head_lies_in_its_own_section():
    assert records.stored_key(b"head", Section.HEAD) == HEAD_KEY != records.stored_key(b"head")
