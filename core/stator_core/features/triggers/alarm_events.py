"""What an alarm's change of state sends, and to which functions.

A topic's function gets Lambda's event of SNS, with CloudWatch's message in it. A function that is
named itself gets CloudWatch's own event. A real topic gets that message with its subject, and a
queue what it would get as the topic's subscriber. In: alarms as DescribeAlarms shows them. The
members are those of events from AWS; SNS's signature and its URLs are empty.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

import orjson
from xxhash import xxh3_128_hexdigest

from stator_core.features.triggers import members
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.records import NO_STAMP, Record, as_uuid
from stator_core.json_types import Json
from stator_core.times import time_text

SUBJECT_CHARACTERS_MAX: Final = 100
_ACTIONS: Final = {
    "OK": "OKActions",
    "ALARM": "AlarmActions",
    "INSUFFICIENT_DATA": "InsufficientDataActions",
}
_ACTION: Final = re.compile(
    r"arn:[^:]*:(?:sns:[^:]*:[^:]*:([^:]+)|lambda:[^:]*:[^:]*:function:([^:]+)(?::[^:]+)?)"
)
_REGIONS: Final = {  # Others go by their codes.
    "us-east-1": "US East (N. Virginia)",
    "us-east-2": "US East (Ohio)",
    "us-west-1": "US West (N. California)",
    "us-west-2": "US West (Oregon)",
    "ca-central-1": "Canada (Central)",
    "sa-east-1": "South America (Sao Paulo)",
    "eu-west-1": "EU (Ireland)",
    "eu-west-2": "EU (London)",
    "eu-west-3": "EU (Paris)",
    "eu-central-1": "EU (Frankfurt)",
    "eu-north-1": "EU (Stockholm)",
    "eu-south-1": "EU (Milan)",
    "ap-south-1": "Asia Pacific (Mumbai)",
    "ap-northeast-1": "Asia Pacific (Tokyo)",
    "ap-northeast-2": "Asia Pacific (Seoul)",
    "ap-southeast-1": "Asia Pacific (Singapore)",
    "ap-southeast-2": "Asia Pacific (Sydney)",
}


def actions_of(alarm: Json, bound_to: Callable[[str], str | None]) -> dict[str, str]:
    """Return the actions of the state that an alarm has just entered, as functions by ARN.

    An action's function is the one `bound_to` its queue or topic, or else the one that it names.
    """
    arns = alarm[_ACTIONS[alarm["StateValue"]]] if alarm["ActionsEnabled"] else ()
    return {arn: function for arn in arns if (function := bound_to(arn) or _named_by(arn))}


def _named_by(action: str) -> str | None:
    found = _ACTION.fullmatch(action)
    return None if found is None else found[1] or found[2]


def function_arn(action: str) -> str:
    """Return the ARN by which an action of `actions_of` calls its function, or "" if invalid."""
    _, _, service, _, _, name = action.split(":", 5)
    arn = members.function_arn(action, name) if service == "sns" else action
    return arn if members.RESOURCE.fullmatch(arn) else ""


def event_of(action: str, before: Json, after: Json) -> Json:
    """Return the event that `action`, one of `actions_of(after)`, sends."""
    is_function = action.split(":")[2] == "lambda"
    return _of_cloudwatch(before, after) if is_function else _of_topic(action, before, after)


def for_target(event: Json, alarm: str, protocol: str) -> Event:
    """Adapt an event of `event_of` to a target's protocol.

    Only equal events share an `event_id`.
    """
    body, subject = orjson.dumps(event), ""
    event_id = xxh3_128_hexdigest(body)
    notification = event["Records"][0]["Sns"] if "Records" in event else None
    if notification and protocol == "sns":
        body, subject = notification["Message"].encode(), notification["Subject"]
    elif notification and protocol == "sqs":  # Only Lambda's event writes "Url".
        body = orjson.dumps({name.replace("Url", "URL"): it for name, it in notification.items()})
    return Event([Record(NO_STAMP, "", "", event_id, body, alarm)], is_bare=True, subject=subject)


def _of_topic(topic: str, before: Json, alarm: Json) -> Json:
    message = _message(before, alarm)
    text = orjson.dumps(message).decode()
    notification = {
        "Type": "Notification",
        "MessageId": _uuid(topic + text),
        "TopicArn": topic,
        "Subject": _subject(alarm["StateValue"], alarm["AlarmName"], message["Region"]),
        "Message": text,
        "Timestamp": time_text(alarm["StateUpdatedTimestamp"], "milliseconds"),
        "SignatureVersion": "1",
        **dict.fromkeys(("Signature", "SigningCertUrl", "UnsubscribeUrl"), ""),
        "MessageAttributes": {},
    }
    record = {
        "EventSource": "aws:sns",
        "EventVersion": "1.0",
        "EventSubscriptionArn": f"{topic}:{_uuid(topic)}",
        "Sns": notification,
    }
    return {"Records": [record]}


def _subject(state: str, name: str, region: str) -> str:
    room = SUBJECT_CHARACTERS_MAX - len(f'{state}: "" in {region}')
    return f'{state}: "{name if len(name) <= room else name[: room - 3] + "..."}" in {region}'


def _message(before: Json, alarm: Json) -> Json:
    region, account = alarm["AlarmArn"].split(":")[3:5]
    return {
        "AlarmName": alarm["AlarmName"],
        "AlarmDescription": alarm.get("AlarmDescription"),
        "AWSAccountId": account,
        "AlarmConfigurationUpdatedTimestamp": _time(alarm["AlarmConfigurationUpdatedTimestamp"]),
        "NewStateValue": alarm["StateValue"],
        "NewStateReason": alarm["StateReason"],
        "StateChangeTime": _time(alarm["StateUpdatedTimestamp"]),
        "Region": _REGIONS.get(region, region),
        "AlarmArn": alarm["AlarmArn"],
        "OldStateValue": before["StateValue"],
        **{member: alarm[member] for member in _ACTIONS.values()},
        "Trigger": _trigger(alarm),
    }


def _trigger(alarm: Json) -> Json:
    judged = {
        "EvaluationPeriods": alarm["EvaluationPeriods"],
        **_present({"DatapointsToAlarm": alarm.get("DatapointsToAlarm")}),
        "ComparisonOperator": alarm["ComparisonOperator"],
        "Threshold": float(alarm["Threshold"]),
        "TreatMissingData": alarm.get("TreatMissingData", ""),
        "EvaluateLowSampleCountPercentile": alarm.get("EvaluateLowSampleCountPercentile", ""),
    }
    if queries := alarm.get("Metrics"):
        period = max(it.get("MetricStat", it).get("Period", 0) for it in queries)
        return {"Period": period, **judged, "Metrics": [*map(_query_in_message, queries)]}
    kind = "Statistic" if "Statistic" in alarm else "ExtendedStatistic"
    statistic = alarm[kind].replace("SampleCount", "Sample_Count")
    return {
        "MetricName": alarm["MetricName"],
        "Namespace": alarm["Namespace"],
        "StatisticType": kind,
        kind: statistic.upper() if kind == "Statistic" else statistic,
        "Unit": alarm.get("Unit"),
        "Dimensions": _dimensions(alarm),
        "Period": alarm["Period"],
        **judged,
    }


def _query_in_message(query: Json) -> Json:
    shown = {"ReturnData": True} | query
    if stat := query.get("MetricStat"):
        metric = stat["Metric"] | {"Dimensions": _dimensions(stat["Metric"])}
        shown["MetricStat"] = stat | {"Metric": metric}
    return shown


def _dimensions(metric: Json) -> list[Json]:
    return [{"value": it["Value"], "name": it["Name"]} for it in metric.get("Dimensions", ())]


def _of_cloudwatch(before: Json, alarm: Json) -> Json:
    region, account = alarm["AlarmArn"].split(":")[3:5]
    stat = {"Metric": alarm, "Stat": alarm.get("Statistic") or alarm.get("ExtendedStatistic")}
    queries = alarm.get("Metrics") or [{"Id": _uuid(alarm["AlarmArn"]), "MetricStat": alarm | stat}]
    metrics = [*map(_query_in_event, queries)]
    return {
        "source": "aws.cloudwatch",
        "alarmArn": alarm["AlarmArn"],
        "accountId": account,
        "time": _time(alarm["StateUpdatedTimestamp"]),
        "region": region,
        "alarmData": {
            "alarmName": alarm["AlarmName"],
            "state": _state(alarm),
            "previousState": _state(before),
            "configuration": _present(
                {"description": alarm.get("AlarmDescription"), "metrics": metrics}
            ),
        },
    }


def _query_in_event(query: Json) -> Json:
    shown = {name.lower(): query.get(name) for name in ("Id", "Expression", "Label", "Period")}
    if stat := query.get("MetricStat"):
        of = stat["Metric"]
        metric = {
            "namespace": of.get("Namespace"),
            "name": of.get("MetricName"),
            "dimensions": {each["Name"]: each["Value"] for each in of.get("Dimensions", ())},
        }
        rest = {name.lower(): stat.get(name) for name in ("Period", "Stat", "Unit")}
        shown["metricStat"] = _present({"metric": metric, **rest})
    return _present(shown | {"returnData": query.get("ReturnData", True)})


def _state(alarm: Json) -> Json:
    return _present(
        {
            "value": alarm["StateValue"],
            "reason": alarm["StateReason"],
            "reasonData": alarm.get("StateReasonData"),
            "timestamp": _time(alarm["StateUpdatedTimestamp"]),
        }
    )


def _present(members: Json) -> Json:
    return {name: value for name, value in members.items() if value is not None}


def _time(seconds: float) -> str:
    return time_text(seconds, "milliseconds").replace("Z", "+0000")


def _uuid(text: str) -> str:
    return as_uuid(xxh3_128_hexdigest(text.encode()))
