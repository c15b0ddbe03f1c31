"""A gateway's view never goes back to an older policy, and knows when it may have missed one."""

import pytest

from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.revisions import in_force
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import ResourcePolicy
from stator_node.engine.cluster_client.catalog_copy import CatalogCopy
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.links import Address
from stator_node.memory import ManualClock
from support.deleted_tables.kept_tables import kept, undeleted
from support.engine.scripted_links import NODES, ScriptedLinks, music, partition, replica, reports
from support.virtual_time import run

OPEN = music()
SHUT = OPEN.changed(policies=(ResourcePolicy("a Deny", "1"),), revision=1)
OPEN_AGAIN = SHUT.changed(policies=(), revision=2)
WHOLE = partition(OPEN)
LEFT = partition(OPEN, 1, 0, HASH_SPACE // 2)
RIGHT = partition(OPEN, 2, HASH_SPACE // 2, HASH_SPACE)


class Gateway:
    def __init__(self):
        self.links, self.clock = ScriptedLinks(), ManualClock()
        self.view = ClusterView(self.links, self.clock, "z1")
        for number, node_id in enumerate(NODES, 1):
            self.view.join(node_id, f"z{number}", Address("127.0.0.1", number))

    def hears(self, **by_node):
        self.links.answer = reports(by_node)
        run(self.view.poll())
        return self.view.tables.get("Music")


def held(described, epoch, of=WHOLE, *, leads=False, leader=None):
    more = {"description_epoch": epoch, "serves": leads, "leader": "itself" if leads else leader}
    return replica(described, of, leads=leads) | more


@pytest.mark.parametrize("claims_to_lead", [False, True])
def test_a_replica_that_was_away_does_not_bring_its_policy_back(claims_to_lead):
    gateway = Gateway()

    assert gateway.hears(n1=[held(OPEN, 1, leads=claims_to_lead)], n2=[held(SHUT, 2)]) == SHUT
    assert gateway.view.with_policies == {"Music"}


def test_nor_do_replicas_that_apply_their_logs_again_after_a_power_cut():
    gateway = Gateway()
    gateway.hears(n1=[held(SHUT, 2, leads=True)], n2=[held(SHUT, 2)])

    assert gateway.hears(n1=[held(OPEN, 1)], n2=[held(OPEN, 1)]) == SHUT
    assert gateway.hears(n1=[held(OPEN_AGAIN, 3)]) == OPEN_AGAIN


def test_nor_does_the_leader_of_a_partition_that_was_not_told():
    gateway = Gateway()

    assert gateway.hears(n1=[held(OPEN, 7, LEFT, leads=True), held(SHUT, 2, RIGHT)]) == SHUT


def test_nor_does_it_bring_a_deleted_table_back():
    assert not Gateway().hears(
        n1=[held(OPEN, 1)], n2=[held(SHUT.changed(status=DELETED, revision=2), 3)]
    )


def test_a_table_is_confirmed_by_a_majority_that_follows_a_leader_and_stays_so():
    gateway = Gateway()
    gateway.hears(n1=[held(OPEN, 1, leader="n3")])
    assert gateway.view.unconfirmed == {"Music"}
    gateway.hears(n2=[held(OPEN, 1)])  # It has just started, and not applied all of its log.
    assert gateway.view.unconfirmed == {"Music"}

    gateway.hears(n2=[held(OPEN, 1, leader="n3")])
    assert not gateway.view.unconfirmed
    gateway.hears(n1=[held(SHUT, 2)], n2=[held(SHUT, 2)])
    assert not gateway.view.unconfirmed


def test_a_leader_alone_confirms_nothing_but_the_catalog_confirms_all():
    gateway = Gateway()
    gateway.hears(n1=[held(OPEN, 1, leads=True)])
    assert gateway.view.unconfirmed == {"Music"}

    gateway.view.learn_catalog(CatalogCopy([SHUT], SHUT.revision))
    assert gateway.hears(n1=[held(OPEN, 1, leads=True)]) == SHUT
    assert not gateway.view.unconfirmed


def test_a_replica_of_a_table_that_the_catalog_has_dropped_gives_no_name():
    gateway = Gateway()
    gateway.hears(n1=[held(SHUT, 1)])

    gateway.view.learn_catalog(CatalogCopy([], SHUT.revision - 1))
    assert gateway.view.tables == {"Music": SHUT}
    gateway.view.learn_catalog(CatalogCopy([], SHUT.revision))
    assert not gateway.view.tables


def test_a_partition_that_has_missed_a_deletion_gives_no_name_back():
    gateway, stale = Gateway(), held(OPEN, 1, LEFT)

    assert not gateway.hears(n1=[stale], n2=[held(kept(OPEN), 3, RIGHT)])
    assert not gateway.hears(n1=[stale], n2=[])


@pytest.mark.parametrize("stale", [SHUT, kept(SHUT)])
def test_an_undeleted_table_has_its_new_name_though_a_leader_has_not_heard(stale):
    gateway, back = Gateway(), undeleted(SHUT)
    gateway.hears(n1=[held(stale, 3, LEFT, leads=True)], n2=[held(back, 4, RIGHT)], n3=[])

    assert (gateway.view.tables, gateway.view.deleted) == ({"Back": back}, {})


def test_an_undeleted_table_has_its_name_though_a_later_table_had_it_meanwhile():
    back, between = undeleted(OPEN, "Music"), music(9)

    assert Gateway().hears(n1=[held(back, 4), held(between, 1, partition(between, 7))]) == back


@pytest.mark.parametrize("recorded, names", [(kept(OPEN), []), (undeleted(OPEN), ["Back"])])
def test_the_catalog_takes_the_name_of_a_table_without_a_leader(recorded, names):
    gateway = Gateway()
    gateway.hears(n1=[held(OPEN, 1)])

    gateway.view.learn_catalog(CatalogCopy([recorded], recorded.revision))

    assert [*gateway.view.tables] == names


def test_a_record_is_taken_whole_and_serves_as_it_does_at_the_partitions():
    gateway, record = Gateway(), SHUT.changed(status="CREATING", deletion_protection=True)
    gateway.hears(n1=[held(OPEN, 1)])

    gateway.view.learn_catalog(CatalogCopy([record], record.revision))

    assert gateway.view.serving("Music") == in_force(record)


def test_a_name_belongs_to_its_later_table_though_only_the_former_has_a_leader():
    later = music(9).changed(revision=5)
    reported = [held(OPEN, 1, leads=True), held(later, 1, partition(later, 7))]

    assert Gateway().hears(n1=reported) == later
