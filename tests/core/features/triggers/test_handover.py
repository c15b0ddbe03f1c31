"""A `Trigger` object's mapping passes from stream to stream, and skips no record."""

from dataclasses import replace

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from stator_core.clock import stamp_at
from stator_core.features.triggers import handover, mappings
from stator_core.features.triggers.progress import Progress
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.tables.deletion import FormerTable, Undeletion
from stator_core.model.tables.description import next_stream_label, stream_label
from stator_core.model.tables.table import Fill
from support.table_bodies import active, create_body

NOW = 1_800_000_000.0
TABLE = active(
    create_body(StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
).changed(latest_stream_label=stream_label(NOW))
LABELS = [stream_label(NOW + each) for each in range(3)]
LATER = TABLE.changed(latest_stream_label=LABELS[2])


def first_mapping(position="LATEST"):
    asked = {"EventSourceArn": f"{TABLE.arn}/stream/{LABELS[0]}", "FunctionName": "f"}
    asked |= {"StartingPosition": position, "BatchSize": 7, "ParallelizationFactor": 2}
    return mappings.created(asked, {TABLE.name: TABLE}, "first", NOW)


def successor(progress, table=LATER, seconds=10, position="LATEST"):
    old = replace(first_mapping(position), ended=NOW)
    return handover.successor(old, progress, table, LABELS, "{}/{}".format, NOW + seconds)


class History:
    """The tables of one name, their records, and a mapping that sends them."""

    def __init__(self, position):
        self.now, self.table, self.mapping = NOW, TABLE, first_mapping(position)
        self.labels = [LABELS[0]]
        self.written, self.sent = [], []  # of (TableId, label, timestamp)

    def write(self):
        if self.table.stream:
            its = self.table.table_id, self.table.latest_stream_label
            self.written.append((*its, stamp_at(int(self.now * 1000))))

    def switch(self):
        if self.table.stream:
            self.table = self.table.changed(stream=None)
        else:
            self.labels.append(label := next_stream_label(self.table, self.now))
            self.table = self.table.changed(stream=TABLE.stream, latest_stream_label=label)

    def make_again(self):
        """Only once the latest stream is begun, because a deleted table takes no new mapping."""
        if self._stream() == (self.table.table_id, self.table.latest_stream_label):
            self.labels = [stream_label(2 * NOW - self.now)]  # by a clock that has gone back
            self.table = TABLE.changed(table_id=str(self.now), latest_stream_label=self.labels[0])

    def send(self):
        self.sent += self._unsent()[:1]

    def look(self, *, has_progress=True, has_labels=True):
        live = self.table.stream and (self.table.table_id, self.table.latest_stream_label)
        if self.mapping.ended is None and self._stream() != live:
            self.mapping = replace(self.mapping, ended=self.now)
        progress = Progress(len(self._unsent())) if has_progress else None
        labels = self.labels if has_labels else self.labels[:-1]
        known = progress, self.table, labels, "{}/{}".format, self.now
        self.mapping = handover.successor(self.mapping, *known) or self.mapping

    def look_without_progress(self):
        self.look(has_progress=False)

    def look_at_old_shards(self):
        self.look(has_labels=False)

    def take(self, step):
        self.now += 3
        getattr(self, step)()

    def _stream(self):
        return self.mapping.table_id, self.mapping.feed.stream_label

    def _unsent(self):
        own = (it for it in self.written if it[:2] == self._stream() and it not in self.sent)
        return [it for it in own if it[2] > self.mapping.feed.start]


STEPS = [
    "write",
    "switch",
    "make_again",
    "send",
    "look",
    "look_without_progress",
    "look_at_old_shards",
]


@settings(max_examples=40, derandomize=True, deadline=None)
@given(
    st.sampled_from(["LATEST", "TRIM_HORIZON", "EXISTING_ITEMS"]),
    st.lists(st.sampled_from(STEPS), min_size=15, max_size=40),
)
@example("LATEST", ["make_again", "write", "switch", "switch", "write", "switch"])
def test_every_record_is_sent_once_and_in_order(position, steps):
    history = History(position)

    for step in (*steps, *["send", "look", "look"] * (len(steps) + 1)):
        history.take(step)

    assert history.sent == history.written


@pytest.mark.parametrize(
    "progress", [None, Progress(1.0), Progress(problem="no key"), Progress(sends_items=True)]
)
def test_a_mapping_that_may_have_more_to_send_stays_until_its_records_expire(progress):
    assert successor(progress, seconds=STREAM_RETENTION_SECONDS - 1) is None
    assert successor(progress, seconds=STREAM_RETENTION_SECONDS) is not None


def test_a_report_from_just_after_the_end_proves_nothing():
    assert successor(Progress(), seconds=handover.REPORTED_SECONDS - 1) is None


def test_the_successor_has_the_same_settings_and_names_its_own_stream():
    new = successor(Progress(), position="EXISTING_ITEMS")

    assert (new.settings.batch_size, new.feed.groups, new.feed.has_items) == (7, 2, True)
    assert (new.uuid, new.ended) == (f"{TABLE.table_id}/{LABELS[1]}", None)
    assert mappings.source_arn(new) == f"{TABLE.arn}/stream/{LABELS[1]}"


@pytest.mark.parametrize("state", [{"status": "DELETING"}, {"fill": Fill()}])
def test_a_table_that_is_being_deleted_or_filled_gets_no_mapping(state):
    assert successor(Progress(), LATER.changed(**state)) is None


def test_the_streams_from_before_an_undeletion_are_not_sent_again():
    former = FormerTable(TABLE.name, TABLE.table_id, LABELS[1], NOW)
    table = LATER.changed(table_id="new", undeletion=Undeletion(1, TABLE.table_id, (former,)))

    assert successor(Progress(), table).feed.stream_label == LABELS[2]
