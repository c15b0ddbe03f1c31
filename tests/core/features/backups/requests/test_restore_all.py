"""The settings that a table gets back when its whole pool is restored."""

import itertools
from dataclasses import replace

from stator_core.features.backups.requests import overrides, restore_all
from stator_core.model.replicas.agreement import State
from stator_core.model.replicas.time_to_live import SETTING
from stator_core.model.tables.table import Insight, ResourcePolicy, TimeToLive
from stator_core.requests.tables import create_table
from support.access.access_policies import deny, document
from support.global_tables.agreements import MUSIC, agreement_at, replica
from support.one_node import table_body
from support.table_bodies import index


def made(body, first, now):
    return create_table.parse(body).table(itertools.count(first), "id", now, "eu-west-2", "1" * 12)


def test_what_named_the_old_stream_and_indexes_names_the_new():
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    body = table_body(GlobalSecondaryIndexes=[index("kept", "b"), index("going", "b")])
    source = made(body | {"StreamSpecification": stream}, 1, 1000.0)
    (kept, going), old = source.global_indexes, source.latest_stream_label
    denying = lambda label: document(deny(resource=f"{source.arn}/stream/{label}", Principal="*"))
    source = source.changed(
        global_indexes=(replace(kept, warm_throughput=(9, 9)), replace(going, status="DELETING")),
        insights=tuple(Insight(each, "THROTTLED_KEYS", 0) for each in (1, 2, 3)),
        policies=(
            ResourcePolicy("of a stream before", "1", "1970"),
            ResourcePolicy(denying(old), "2", old),
            ResourcePolicy("own", "3"),
        ),
        stream_tags=(("a", "b"),),
        table_class="STANDARD_INFREQUENT_ACCESS",
    )
    filled = made(overrides.definition(source, {"TargetTableName": "Music"}), 11, 2000.0)

    table = restore_all.with_settings(filled, source, 3000.0)
    new = table.latest_stream_label
    assert (table.stream_view, table.stream_tags, new > old) == ("KEYS_ONLY", (("a", "b"),), True)
    assert table.policies == (ResourcePolicy(denying(new), "2", new), ResourcePolicy("own", "3"))
    assert [each.identifier for each in table.insights] == [11, 12]
    assert [(it.name, it.warm_throughput) for it in table.global_indexes] == [("kept", (9, 9))]
    assert table.table_class == source.table_class

    source = source.changed(policies=(ResourcePolicy(denying(f"{old[:-4]}*"), "2", old),))
    assert "/stream/*" in restore_all.with_settings(filled, source, 3000.0).policy_text(new)


def test_a_replica_gets_no_time_to_live_that_had_ended():
    source = MUSIC.changed(time_to_live=TimeToLive("ends", "ENABLED", 1.0))
    agreement = agreement_at("east", source, east=State.LEAVING)
    agreement.put(SETTING, None, 2.0)
    source = replica(agreement, source)

    table = restore_all.with_settings(MUSIC, source, 3.0)

    assert (table.replication, table.expires_by) == (None, None)


def test_a_table_has_its_own_policy_from_the_start_and_its_stream_s_at_the_end():
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    source = made(table_body() | {"StreamSpecification": stream}, 1, 1000.0)
    own = ResourcePolicy("own", "1")
    of_stream = ResourcePolicy("of the stream", "2", source.latest_stream_label)
    source = source.changed(policies=(of_stream, own), tags=(("a", "b"),))

    new = restore_all.guarded_as(MUSIC, source)

    assert (new.policies, new.tags) == ((own,), source.tags)
    assert len(restore_all.with_settings(new, source, 3000.0).policies) == 2
