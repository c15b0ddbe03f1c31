"""From Lambda's members to a trigger and back, and Lambda's errors."""

import re
from dataclasses import replace

import orjson
import pytest

from stator_core.clock import stamp_at
from stator_core.errors import DynamoDBError
from stator_core.features.triggers import mappings
from stator_core.features.triggers.progress import Progress
from stator_core.features.triggers.trigger import Settings, trigger_json, trigger_of
from stator_core.model.tables.replication import Replication
from stator_core.model.tables.table import Fill
from support.table_bodies import active, create_body

NOW = 1_800_000_000.0
TABLE = active(
    create_body(StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"})
)
STREAM = f"{TABLE.arn}/stream/{TABLE.latest_stream_label}"
LAMBDA = TABLE.arn.partition("table/")[0].replace("dynamodb", "lambda")
LEAST = {"EventSourceArn": STREAM, "FunctionName": "f", "StartingPosition": "LATEST"}
PATTERN = {"Pattern": '{"eventName": ["INSERT"]}'}
ALL = {
    "BatchSize": 7,
    "MaximumBatchingWindowInSeconds": 3,
    "ParallelizationFactor": 4,
    "MaximumRetryAttempts": 0,
    "MaximumRecordAgeInSeconds": 60,
    "BisectBatchOnFunctionError": True,
    "TumblingWindowInSeconds": 30,
    "FunctionResponseTypes": ["ReportBatchItemFailures"],
    "DestinationConfig": {"OnFailure": {"Destination": "arn:aws:sqs:us-east-1:111122223333:q"}},
    "FilterCriteria": {"Filters": [PATTERN]},
    "MetricsConfig": {"Metrics": ["EventCount"]},
}
INVALID, MALFORMED = "InvalidParameterValueException: ", "ValidationException: .*"


def created(*, is_strict=False, table=TABLE, **members):
    return mappings.created(LEAST | members, {table.name: table}, "u", NOW, is_strict=is_strict)


def shown(trigger):
    return mappings.answer(trigger, "Enabled", "OK")


def refusal(make, *arguments, **members):
    with pytest.raises(DynamoDBError) as raised:
        make(*arguments, **members)
    return f"{raised.value.name()}: {raised.value.message}"


def test_the_defaults_are_lambdas():
    assert shown(created()) == {
        "UUID": "u",
        "EventSourceMappingArn": f"{LAMBDA}event-source-mapping:u",
        "FunctionArn": f"{LAMBDA}function:f",
        "EventSourceArn": STREAM,
        "StartingPosition": "LATEST",
        "BatchSize": 100,
        "MaximumBatchingWindowInSeconds": 0,
        "ParallelizationFactor": 1,
        "MaximumRetryAttempts": -1,
        "MaximumRecordAgeInSeconds": -1,
        "BisectBatchOnFunctionError": False,
        "TumblingWindowInSeconds": 0,
        "FunctionResponseTypes": [],
        "DestinationConfig": {"OnFailure": {}},
        "LastModified": NOW,
        "LastProcessingResult": "OK",
        "State": "Enabled",
        "StateTransitionReason": "User action",
    }


def test_a_key_for_the_filters_is_refused_and_a_stored_one_not_shown():
    key = {"KMSKeyArn": "arn:aws:kms:us-east-1:111122223333:key/k"}
    made = created()

    assert refusal(created, **key).startswith(f"{INVALID}KMSKeyArn")
    assert refusal(mappings.updated, made, key, NOW).startswith(f"{INVALID}KMSKeyArn")
    assert "KMSKeyArn" not in shown(replace(made, shown=made.shown | key))


def test_every_member_is_kept_and_shown_again():
    made = created(**ALL, Enabled=False, Tags={"team": "a"})
    stored = trigger_of(orjson.loads(orjson.dumps(trigger_json(made))))

    assert made.settings == Settings(7, 3, 0, 60, True, 30, True, (PATTERN["Pattern"],))
    assert (made.feed.groups, made.is_enabled, made.tags) == (4, False, {"team": "a"})
    assert shown(stored) == shown(created()) | ALL


def test_an_update_changes_only_what_it_names_and_empty_members_remove():
    made = created(**ALL)
    empty = {"FilterCriteria": {}, "MetricsConfig": {"Metrics": []}, "KMSKeyArn": ""}
    empty |= {"DestinationConfig": {"OnFailure": {"Destination": ""}}, "FunctionResponseTypes": []}

    changed = mappings.updated(made, {"BatchSize": 1, "StartingPosition": "TRIM_HORIZON"}, NOW + 1)
    emptied = shown(mappings.updated(made, empty, NOW))

    assert changed == replace(made, modified=NOW + 1, settings=replace(made.settings, batch_size=1))
    assert {name: emptied[name] for name in empty if name in emptied} == {
        "DestinationConfig": {"OnFailure": {}},
        "FunctionResponseTypes": [],
    }


@pytest.mark.parametrize(
    "name, suffix",
    [
        ("111122223333:function:f", ""),
        (f"{LAMBDA}function:f:live", ":live"),
        ("f:$LATEST", ":$LATEST"),
    ],
)
def test_a_function_is_named_in_any_of_lambdas_ways(name, suffix):
    made = created(FunctionName=name)

    assert (made.function, shown(made)["FunctionArn"]) == ("f", f"{LAMBDA}function:f{suffix}")


@pytest.mark.parametrize(
    "position, at, first",
    [
        ("LATEST", None, NOW + 0.001),
        ("EXISTING_ITEMS", None, NOW + 0.001),
        ("AT_TIMESTAMP", NOW - 5.5, NOW - 5.5),
    ],
)
def test_it_begins_with_the_first_stamp_of_a_millisecond(position, at, first):
    feed = created(StartingPosition=position, StartingPositionTimestamp=at).feed

    assert feed.start + 1 == stamp_at(round(first * 1000))
    assert feed.has_items == (position == "EXISTING_ITEMS")


def test_nothing_begins_before_the_streams_horizon():
    long_ago = created(StartingPosition="AT_TIMESTAMP", StartingPositionTimestamp=1)
    horizon = created(StartingPosition="TRIM_HORIZON")

    assert long_ago.feed.start == horizon.feed.start == stamp_at(int(NOW - 86_400) * 1000)


@pytest.mark.parametrize(
    "members, said",
    [
        ({"EventSourceArn": None}, INVALID + r"Unrecognized event source\.$"),
        ({"EventSourceArn": TABLE.arn}, INVALID + "Unrecognized event source"),
        ({"EventSourceArn": "arn:aws:sqs:us-east-1:1:q"}, INVALID + "Unrecognized event source"),
        ({"EventSourceArn": STREAM + "0"}, INVALID + f"Stream not found: {STREAM}0$"),
        ({"table": TABLE.changed(fill=Fill(is_done=True))}, INVALID + "Stream not found"),
        ({"table": TABLE.changed(stream=None)}, INVALID + "Stream .* is Disabled"),
        ({"StartingPosition": None}, INVALID + "1 validation .* null at 'startingPosition'"),
        ({"StartingPosition": "NOW"}, MALFORMED + "enum value set"),
        ({"StartingPosition": "AT_TIMESTAMP"}, INVALID + "StartingPositionTimestamp goes with"),
        ({"StartingPositionTimestamp": 1}, INVALID + "StartingPositionTimestamp goes with"),
        ({"StartingPosition": "AT_TIMESTAMP", "StartingPositionTimestamp": 1e300}, ".*past"),
        ({"StartingPosition": "AT_TIMESTAMP", "is_strict": True}, INVALID + "Unsupported starting"),
        ({"StartingPosition": "EXISTING_ITEMS", "is_strict": True}, MALFORMED + "TRIM_HORIZON]"),
        ({"StartingPosition": "EXISTING_ITEMS", "TumblingWindowInSeconds": 1}, ".*no tumbling"),
        ({"FunctionName": None}, MALFORMED + "null at 'functionName'"),
        ({"FunctionName": "http://a/b"}, MALFORMED + "regular expression"),
        ({"BatchSize": 0}, MALFORMED + "'batchSize' .* greater than or equal to 1"),
        ({"BatchSize": "1"}, "SerializationException"),
        ({"ParallelizationFactor": 11}, MALFORMED + "less than or equal to 10"),
        ({"MaximumRecordAgeInSeconds": 0}, INVALID + ".*at least 60"),
        ({"FunctionResponseTypes": ["All"]}, MALFORMED + "ReportBatchItemFailures"),
        ({"FilterCriteria": {"Filters": [None]}}, MALFORMED + "filters.1.member"),
        ({"FilterCriteria": {"Filters": [{}]}}, INVALID + r"Invalid filter pattern definition\.$"),
        ({"FilterCriteria": {"Filters": [{"Pattern": " " * 4097}]}}, MALFORMED + "equal to 4096"),
        ({"FilterCriteria": {"Filters": [PATTERN] * 11}}, INVALID + ".* is 10"),
        ({"FilterCriteria": {"Filters": [PATTERN] * 6}, "is_strict": True}, INVALID + ".* is 5"),
        ({"DestinationConfig": {"OnSuccess": {"Destination": "arn:aws:sqs:q"}}}, ".*Unsupported"),
        ({"DestinationConfig": {"OnFailure": {"Destination": "http://a"}}}, ".*onFailure"),
        ({"Topics": ["a"]}, INVALID + "Unsupported Topics parameter"),
        ({"Tags": {"aws:a": "b"}}, INVALID + "Tag Key"),
    ],
)  # fmt: skip
def test_a_wrong_mapping_gets_lambdas_error(members, said):
    assert re.match(said, refusal(created, **members))


def test_a_stream_has_one_mapping_for_a_function_and_an_objects_is_not_changed():
    made = created()
    other = replace(made, feed=replace(made.feed, uuid="other"))

    mappings.check_unique(made, [made, replace(other, function="g")])
    assert re.match("ResourceConflict.* UUID other$", refusal(mappings.check_unique, made, [other]))
    assert refusal(mappings.check_function, made, ["g"]) == INVALID + "Function does not exist"
    assert "shop/mail" in refusal(mappings.check_changeable, replace(made, owner="shop/mail"))


@pytest.mark.parametrize(
    "progress, counts, said",
    [
        (Progress(), {}, "No records processed"),
        (Progress(), {"Delivered": 1}, "OK"),
        (Progress(called_at=2, failed_at=1), {}, "OK"),
        (Progress(called_at=2, failed_at=2), {}, "PROBLEM: Function call failed"),
        (Progress(problem="No target"), {}, "PROBLEM: No target"),
    ],
)
def test_the_last_result_follows_the_progress(progress, counts, said):
    assert mappings.last_result(progress, counts) == said


def test_existing_items_are_refused_while_a_copy_fills_the_table_without_records():
    replica = TABLE.changed(replication=Replication("eu-west-2"))
    filling, with_items = replica.changed(fill=Fill()), {"StartingPosition": "EXISTING_ITEMS"}

    assert "is still being filled" in refusal(created, table=filling, **with_items)
    assert created(table=replica.changed(fill=Fill(is_done=True)), **with_items).feed.has_items
    assert not created(table=filling).feed.has_items
