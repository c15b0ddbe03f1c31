"""A `Trigger` object's triggers get each change of its name's tables once, and no other's."""

from dataclasses import replace

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from stator_core.features.triggers import mappings, objects
from stator_core.model.feeds import stream, stream_shards
from stator_core.model.tables.deleted import deletion_record, table_deleted, table_undeleted
from stator_core.model.tables.description import next_stream_label, stream_label
from stator_core.model.tables.former import table_of_stream
from stator_core.model.tables.table import Fill
from support.access.kept_tables import kept
from support.table_bodies import active, create_body

NOW = 1_800_000_000.0
TABLE = active(
    create_body(StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
).changed(latest_stream_label=stream_label(NOW))
NEXT = TABLE.changed(table_id="next", latest_stream_label=stream_label(NOW - 1))


def mapping(position="LATEST"):
    asked = {"EventSourceArn": f"{TABLE.arn}/stream/{stream_label(NOW)}", "FunctionName": "f"}
    asked |= {"StartingPosition": position, "BatchSize": 7, "ParallelizationFactor": 2}
    return mappings.created(asked, {TABLE.name: TABLE}, "first", NOW)


def following(last, table):
    return objects.following(last, table, "{}/{}".format, NOW)


class History:
    """One partition of a table, which is deleted and undeleted. The clock stands still."""

    def __init__(self):
        self.triggers = [objects.first(mapping(), "shop/a", "")]
        self.stamp, self.shards, self.written = 0, (), []  # of (TableId, timestamp)
        self._describe(TABLE.changed(triggers=(self.triggers[0].feed,)))

    def write(self):
        self.stamp += 1
        is_followed = objects.follows(self.triggers[-1], self.table)
        if self.table.stream or is_followed:
            assert self.table.stream_view or self.table.records_all
            self.written.append((self.table.table_id, self.stamp))

    def switch(self):
        if self.table.stream:
            self._describe(self.table.changed(stream=None))
        else:
            label = next_stream_label(self.table, NOW)
            self._describe(self.table.changed(stream=TABLE.stream, latest_stream_label=label))

    def undelete(self):
        self.look()  # A deleted table takes no new trigger.
        deletion = deletion_record(self.table, NOW, "client", "", NOW + 1)
        self._describe(table_deleted(self.table.changed(status="DELETING", deletion=deletion)))
        assert stream_shards.open_shard(self.shards) is None
        table = table_undeleted(self.table, TABLE.name, f"id-{self.stamp}", NOW)
        self._describe(table.changed(status="ACTIVE"))

    def look(self):
        if new := following(self.triggers[-1], self.table):
            self.triggers.append(new)
            self._describe(self.table.changed(triggers=(*self.table.triggers, new.feed)))

    def taken(self):
        return [
            (trigger.table_id, stamp)
            for trigger, feed in zip(self.triggers, self.table.triggers, strict=True)
            for shard in self.shards
            for _, stamp in self.written
            if feed.takes(shard.label) and shard.start <= stamp < shard.until
        ]

    def _describe(self, table):
        self.table, self.stamp = table, self.stamp + 1
        self.shards = stream_shards.described(self.shards, 1, table, self.stamp)


@settings(max_examples=60, derandomize=True, deadline=None)
@given(st.lists(st.sampled_from(["write", "switch", "undelete", "look"]), min_size=15, max_size=30))
@example(
    ["switch", "write", "switch", "undelete", "write", "switch", "undelete", "switch", "write"]
)
def test_each_change_goes_to_the_trigger_of_its_table_id_and_to_no_other(steps):
    history = History()

    for step in (*steps, "look"):
        getattr(history, step)()

    assert history.taken() == history.written


def test_a_gap_has_the_view_of_its_stream_and_neither_readers_nor_lambdas_mappings_get_it():
    history = History()
    history.switch()

    own, gap = history.shards
    (shown,) = stream.streams_of(history.table, history.shards, 0, deleted=False)

    assert (gap.is_open, gap.view_type, gap.stream_label) == (True, "NEW_IMAGE", own.label)
    assert (shown.shards, shown.status) == ((own,), "DISABLED")
    assert not mapping().feed.takes(gap.label)
    assert not stream_shards.is_ending(history.shards, history.table)


def test_the_next_tables_trigger_has_the_same_settings_and_comes_later():
    old = replace(objects.first(mapping("EXISTING_ITEMS"), "shop/a", ""), ended=NOW)

    new = following(old, NEXT)

    assert (new.settings.batch_size, new.feed.groups, new.feed.has_items) == (7, 2, True)
    assert (new.table_id, new.ended) == ("next", None)
    assert new.feed.takes(NEXT.latest_stream_label), "also by a clock that has gone back"
    assert mappings.source_arn(new) == f"{TABLE.arn}/stream/{NEXT.latest_stream_label}"
    assert objects.by_owner([new, mapping(), old]) == {"shop/a": [old, new]}


def test_the_trigger_of_an_undeleted_table_is_not_taken_for_one_of_its_former_name():
    deleted = kept(name="Former", stream=None, latest_stream_label=None)
    table = table_undeleted(deleted, TABLE.name, "next", NOW).changed(
        status="ACTIVE", stream=TABLE.stream, latest_stream_label=stream_label(NOW)
    )

    new = following(mapping(), table)

    assert table_of_stream(table, new.feed.stream_label).name == TABLE.name


@pytest.mark.parametrize(
    "state",
    [{"status": "DELETING"}, {"fill": Fill()}, {"stream": None, "latest_stream_label": None}],
)
def test_a_table_that_is_being_deleted_or_filled_or_never_had_a_stream_gets_no_trigger(state):
    assert following(mapping(), NEXT.changed(**state)) is None
