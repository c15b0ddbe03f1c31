"""The system partition's leader orders claims and writes, and reveals only a committed head."""

from types import SimpleNamespace

import pytest

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.candidates import Candidate
from stator_core.engine.system_partition.head import LEASE_SECONDS
from stator_core.engine.system_partition.records import SYSTEM_PARTITION, Section
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.requests import system_requests
from stator_node.engine.system_partition import messages
from stator_node.engine.system_partition.client import CatalogPage, catalog_page, catalog_request
from stator_node.pending import as_pending
from support.engine.held_commit import HeldCommit


class Leader:
    """A leader with a lease, whose entries are committed only at `apply`. Epoch 1 has claimed."""

    def __init__(self):
        self.now, self.commit = 0.0, HeldCommit()
        self.store, self.apply = self.commit.store, self.commit.apply
        self.partition_id, self.raft = SYSTEM_PARTITION, SimpleNamespace(term=2)
        clock = SimpleNamespace(monotonic=lambda: self.now)
        self._operations = system_requests.kinds(clock).of(self, None, None)
        self.claim(1)
        self.apply()

    def ask(self, code, writes=(), **members):
        members.setdefault("candidate", None)
        return as_pending(self._operations[code](messages.encode(members, writes)))

    def claim(self, epoch, at_once=False):
        asked = {"supervisor": f"s{epoch}", "after": epoch - 1, "epoch": epoch, "at_once": at_once}
        return self.ask(OperationCode.SYSTEM_CLAIM, **asked)

    def write(self, epoch, revision, name=b"job/1", record=b"value"):
        key = records.stored_key(name)
        writes = [("items", key, record and records.stored_value(key, record))]
        asked = {"epoch": epoch, "revision": revision}
        return self.ask(OperationCode.SYSTEM_WRITE, writes, **asked)

    def lease(self):
        return told(self.ask(OperationCode.SYSTEM_LEASE, epoch=0, releases=False))

    def account(self, known=None):
        asked = {"section": Section.ACCOUNT, "start": "", "known": known, "by": "gateway"}
        return messages.decode(self.ask(OperationCode.SYSTEM_READ, **asked).result())[1]

    def catalog(self, known=None, start=""):
        return catalog_page(
            self._operations[OperationCode.SYSTEM_CATALOG](catalog_request(known, start))
        )


def told(answer):
    return messages.decode(answer.result())[0]


def test_neither_a_repeated_write_nor_a_look_reveals_a_head_in_flight():
    leader = Leader()

    first, repeated = leader.write(1, 1), leader.write(1, 1)
    assert (first.done, repeated.done, leader.lease()["head"]["revision"]) == (False, False, 0)
    leader.apply()

    assert told(first) == told(repeated) and told(first)["head"]["revision"] == 1


def test_a_write_behind_a_claim_is_refused_even_before_the_claim_is_committed():
    leader = Leader()

    leader.claim(2, at_once=True)
    late = leader.write(1, 1)
    leader.apply()

    assert (told(late)["head"]["epoch"], told(late)["head"]["revision"]) == (2, 0)
    assert leader.store.get(records.stored_key(b"job/1")) is None


def test_a_claim_waits_for_the_lease_which_each_write_renews():
    leader = Leader()
    leader.now = LEASE_SECONDS - 1
    leader.write(1, 1)
    leader.apply()

    leader.now += LEASE_SECONDS - 1
    assert told(leader.claim(2))["head"]["epoch"] == 1
    leader.now += 1
    leader.claim(2)
    leader.apply()
    assert leader.lease()["head"]["epoch"] == 2


def test_a_gateway_gets_the_account_again_only_after_a_write_to_it():
    leader = Leader()
    leader.write(1, 1, b"account/user")
    leader.write(1, 2)
    leader.apply()
    assert not leader.lease()["gateway_waits"]

    assert (len(leader.account(known=0)), leader.account(known=1)) == (1, [])
    assert leader.lease()["gateway_waits"]


@pytest.mark.parametrize(
    "now, epoch, releases, is_free",
    [(99, 1, False, False), (99, 2, False, True), (0, 1, True, True), (0, 2, True, False)],
)
def test_only_the_leading_epoch_renews_or_releases_the_lease(now, epoch, releases, is_free):
    leader = Leader()
    leader.now = now
    leader.ask(OperationCode.SYSTEM_LEASE, epoch=epoch, releases=releases)
    assert leader.lease()["is_free"] is is_free


def test_the_leader_hears_what_standbys_say_of_themselves():
    leader, said = Leader(), Candidate("standby").to_json()
    leader.ask(OperationCode.SYSTEM_LEASE, epoch=0, releases=False, candidate=said)
    assert told(leader.ask(OperationCode.SYSTEM_LEASE, epoch=1, releases=False))["candidates"] == [
        said
    ]


def test_a_page_ends_once_its_records_exceed_the_limit(monkeypatch):
    monkeypatch.setattr(
        system_requests, "PAGE_BYTES", 2 * len(records.stored_key(b"account/1") + b"value")
    )
    leader = Leader()
    for revision in range(1, 6):
        leader.write(1, revision, b"account/%d" % revision)
    leader.apply()
    assert len(leader.account()) == 3


def test_a_gateway_gets_the_catalogs_committed_changes_since_its_version_or_else_all_of_it():
    leader, kept = Leader(), {b"table/kept": b"value", b"table/new": b"value"}
    for revision, name in enumerate((b"table/kept", b"table/gone", b"table/new"), 1):
        leader.write(1, revision, name)
    leader.write(1, 4, b"table/gone", None)
    leader.write(1, 5, b"job/1")
    leader.apply()
    leader.write(1, 6, b"table/in flight")

    changed = {b"table/new": b"value", b"table/gone": None}
    assert leader.catalog("1.2") == CatalogPage("1.4", changed, None, is_whole=False)
    assert leader.catalog("1.4") == CatalogPage("1.4", {}, None, is_whole=False)
    assert (
        leader.catalog() == leader.catalog("0.9") == CatalogPage("1.4", kept, None, is_whole=True)
    )


def test_a_gateway_that_lacks_too_much_reads_the_whole_catalog_in_pages(monkeypatch):
    leader, names = Leader(), [b"table/%d" % number for number in range(4)]
    for revision, name in enumerate(names, 1):
        leader.write(1, revision, name)
    leader.write(1, 5, b"table/gone", None)
    leader.apply()
    two_records = 2 * len(leader.store.get(records.stored_key(names[0])))
    monkeypatch.setattr(system_requests, "CHANGES_BYTES_MAX", two_records)
    monkeypatch.setattr(system_requests, "PAGE_BYTES", 2 * len(records.stored_key(names[0])))

    first = leader.catalog("1.1")
    last = leader.catalog(start=first.next)

    assert first.is_whole and not leader.catalog("1.2").is_whole
    assert (sorted([*first.records, *last.records]), last.next) == (names, None)


def test_no_other_partition_takes_these_requests():
    assert system_requests.kinds(None).of(SimpleNamespace(partition_id=1), None, None) == {}
