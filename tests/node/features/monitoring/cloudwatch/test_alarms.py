"""Alarms on a store in memory, through time, restarts and bad disks."""

import asyncio

import orjson
import pytest

from stator_node.interfaces import StorageFailed
from support.monitoring.cloudwatch_world import in_a_world
from support.monitoring.past_minutes import BEGIN, alarm, metric

ARN = "arn:aws:cloudwatch:eu-west-2:111122223333:alarm:"
TOPIC = "arn:aws:sns:eu-west-2:111122223333:ops"


@in_a_world
async def test_an_alarm_follows_its_metric_each_minute_and_says_so(world, caplog):
    running = asyncio.create_task(world.service.run())
    world.minute_of(9)
    await world.put()
    states = []
    for reads in (9, 9, 1, None):
        await asyncio.sleep(6)
        states.append(world.shown()["Busy"])
        world.minute_of(reads or 0)
    running.cancel()

    assert states == ["INSUFFICIENT_DATA", "ALARM", "ALARM", "OK"]
    assert caplog.text.count("alarm 'Busy' goes from INSUFFICIENT_DATA to ALARM") == 1
    assert "Threshold Crossed" not in caplog.text


@in_a_world
async def test_an_alarm_and_its_state_outlive_a_power_cut(world):
    await world.put("Busy", "Gone", Tags=[{"Key": "team", "Value": "a"}])
    await world.ask("DeleteAlarms", AlarmNames=["Gone", "Never"])
    world.minute_of(9)
    before = await world.ask("DescribeAlarms")

    world.store.lose_power()
    world.start()

    assert world.shown() == {"Busy": "ALARM"}
    assert await world.ask("DescribeAlarms") == before


@in_a_world
async def test_a_stored_alarm_has_its_golden_members(world):
    """DO NOT CHANGE THEM: make a version 2."""
    await world.put(Tags=[{"Key": "team", "Value": "a"}], Unknown="is dropped")

    assert orjson.loads(world.store.get_from("meta", b"alarm/Busy")[24:]) == {
        "version": 1,
        "record": alarm()
        | {"AlarmArn": f"{ARN}Busy", "ActionsEnabled": True, "Tags": {"team": "a"}}
        | {"OKActions": [], "AlarmActions": [], "InsufficientDataActions": []}
        | {"StateValue": "INSUFFICIENT_DATA", "StateReason": "Unchecked: Initial alarm creation"}
        | {"StateUpdatedTimestamp": BEGIN, "StateTransitionedTimestamp": BEGIN}
        | {"AlarmConfigurationUpdatedTimestamp": BEGIN},
    }


@in_a_world
async def test_putting_again_replaces_the_settings_and_keeps_state_and_tags(world):
    await world.put(AlarmActions=[TOPIC], Tags=[{"Key": "old", "Value": ""}])
    await world.ask("SetAlarmState", AlarmName="Busy", StateValue="ALARM", StateReason="a drill")

    await world.put(Threshold=7, Tags=[{"Key": "new", "Value": ""}])

    [found] = (await world.ask("DescribeAlarms"))["MetricAlarms"]
    assert (found["Threshold"], found["AlarmActions"], found["StateReason"]) == (7, [], "a drill")
    tags = await world.ask("ListTagsForResource", ResourceARN=found["AlarmArn"])
    assert tags == {"Tags": [{"Key": "old", "Value": ""}]}


@in_a_world
async def test_a_state_that_was_set_holds_until_the_next_minute(world):
    await world.put()
    world.minute_of(1)
    drill = {"AlarmName": "Busy", "StateValue": "ALARM", "StateReason": ""}
    await world.ask("SetAlarmState", **drill)
    assert await world.states() == {"Busy": "ALARM"}

    world.minute_of(1)

    assert await world.states() == {"Busy": "OK"}
    assert (
        await world.refusal("SetAlarmState", **drill, StateReasonData="{") == "InvalidFormatFault"
    )
    assert await world.refusal("SetAlarmState", **drill | {"AlarmName": "x"}) == "ResourceNotFound"


@in_a_world
async def test_an_evaluation_does_not_undo_what_a_client_did_meanwhile(world):
    await world.put("Changed", "Deleted", "Left")
    world.minute_of(9)
    evaluating = world.alarms.evaluate_if_due()
    await asyncio.sleep(0)

    await world.put("Changed", Threshold=100)
    await world.ask("DeleteAlarms", AlarmNames=["Deleted"])
    assert not evaluating.done()
    await evaluating

    assert world.shown() == {"Changed": "INSUFFICIENT_DATA", "Left": "ALARM"}


@in_a_world
async def test_alarms_are_evaluated_after_the_clock_was_set_back(world):
    await world.put()
    await world.states()
    world.clock.set_now(BEGIN - 86_400)

    world.minute_of(9)

    assert await world.states() == {"Busy": "ALARM"}


@in_a_world
async def test_nothing_is_shown_that_the_disk_refused(world):
    await world.put()
    world.minute_of(9)
    world.store.fail_with = "no space"

    with pytest.raises(StorageFailed):
        await world.put("Other")
    assert await world.states() == {"Busy": "INSUFFICIENT_DATA"}

    world.store.fail_with = None
    world.minute_of(9)
    assert await world.states() == {"Busy": "ALARM"}


@in_a_world
async def test_alarms_are_found_by_name_state_action_and_metric_in_pages(world):
    await world.put("a2", "a1")
    await world.put("b", table="b", OKActions=[TOPIC], Period=120)
    world.minute_of(9)

    async def names(*operation, **body):
        return " ".join(await world.states(*operation, **body))

    assert await names() == "a1 a2 b"
    assert await names(AlarmNames=["b", "c"]) == await names(ActionPrefix="arn:aws:sns") == "b"
    assert await names(AlarmNamePrefix="a") == await names(StateValue="ALARM") == "a1 a2"
    assert await names(AlarmTypes=["CompositeAlarm"]) == ""
    assert await names("DescribeAlarmsForMetric", **metric("b")) == "b"
    assert await names("DescribeAlarmsForMetric", **metric("b"), Period=60) == ""
    token = (await world.ask("DescribeAlarms", MaxRecords=2))["NextToken"]
    assert await names(NextToken=token) == "b"
    assert "NextToken" not in await world.ask("DescribeAlarms", MaxRecords=3)


@in_a_world
async def test_tags_are_added_and_removed_within_their_limits(world):
    await world.put()
    busy, many = {"ResourceARN": f"{ARN}Busy"}, [{"Key": f"k{n}", "Value": ""} for n in range(51)]

    await world.ask("TagResource", **busy, Tags=many[:2])
    await world.ask("UntagResource", **busy, TagKeys=["k0", "absent"])

    for tags in (many, [{"Key": "aws:mine", "Value": ""}]):
        refused = await world.refusal("TagResource", **busy, Tags=tags)
        assert refused == "InvalidParameterValueException"
    assert await world.ask("ListTagsForResource", **busy) == {"Tags": many[1:2]}
    missing = await world.refusal("ListTagsForResource", ResourceARN=f"{ARN}Other")
    assert missing == "ResourceNotFoundException"


@in_a_world
async def test_derived_alarms_are_described_and_judged_but_not_changed(world):
    owned = [alarm("Owned") | {"AlarmArn": f"{ARN}Owned"}]
    world.alarms.derive(lambda: owned)
    await world.put()
    world.minute_of(9)
    assert await world.states() == {"Busy": "ALARM", "Owned": "ALARM"}
    world.clock.advance(600)

    assert await world.states(AlarmNamePrefix="O") == {"Owned": "ALARM"}
    assert await world.refusal("PutMetricAlarm", **alarm("Owned")) == "ValidationException"
    assert (
        await world.refusal("DeleteAlarms", AlarmNames=["Busy", "Owned"]) == "ValidationException"
    )
    owned.clear()
    assert await world.states() == {"Busy": "ALARM"}
