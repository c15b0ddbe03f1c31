"""Which requests are recorded, and which of them count as reads."""

from __future__ import annotations

from stator_core.features.access.audit import event_selection
from stator_core.features.access.audit.event_selection import EventSelector
from stator_core.features.access.authorization.operations import OF_THE_ACCOUNT
from support.access.readers import READERS


def test_the_choice_of_acts_on_data():
    select, delete = (
        {"Statement": f"{verb} FROM Music WHERE a=1"} for verb in ("SELECT *", "DELETE")
    )
    writes = EventSelector(frozenset({"writes"}), frozenset({"Music"}))
    refusals = EventSelector(frozenset({"refusals"}))
    by_arn = {"TableName": "arn:aws:dynamodb:us-east-1:111122223333:table/Music"}

    assert EventSelector().passed_over() == event_selection.DATA
    assert writes.passed_over() == event_selection.READS
    assert writes.takes("ExecuteStatement", delete, is_refused=False)
    assert not writes.takes("ExecuteStatement", select, is_refused=True)
    assert writes.takes("PutItem", by_arn, is_refused=False)
    assert not writes.takes("PutItem", {"TableName": "Other"}, is_refused=False)
    assert writes.takes("DescribeTable", {"TableName": "Other"}, is_refused=False)
    assert refusals.takes("Scan", by_arn, is_refused=True)
    assert not refusals.takes("Scan", by_arn, is_refused=False)


def test_a_batch_that_reads_is_recorded_as_a_read_whatever_else_it_has():
    reads = EventSelector(frozenset({"reads"}))

    def takes(*texts):
        body = {"Statements": [{"Statement": each} for each in texts]}
        return reads.takes("BatchExecuteStatement", body, is_refused=False)

    for other in ("no statement", "DELETE FROM Missing WHERE a=1"):
        assert takes("SELECT * FROM Music WHERE a=1", other)
        assert not takes(other)


def test_what_is_not_known_to_read_is_a_change():
    names = {*READERS, *OF_THE_ACCOUNT} - event_selection.DATA
    reads = {name for name in names if event_selection.only_reads(name, {})}

    assert {"StatorListArchive", "iam:GetUser", "sts:AssumeRole", "DescribeStream"} <= reads
    assert {"StatorRestore", "iam:CreateAccessKey", "monitoring:SetAlarmState"} <= names - reads
