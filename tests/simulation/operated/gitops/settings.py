"""The settings that people and clients change, as a spec, a request and a pool's answers have them.

Each is either on or off.
"""

from simulation.operated.manifests import INDEX, STREAM
from stator_core.features.operator_api.specs.table_objects import desired_body

TIME_TO_LIVE, AN_INDEX, A_STREAM, A_TAG = SETTINGS = "time to live", "index", "stream", "tag"
MEMBERS = {
    TIME_TO_LIVE: "timeToLive",
    AN_INDEX: "globalSecondaryIndexes",
    A_STREAM: "streamSpecification",
    A_TAG: "tags",
}
SHARED = (TIME_TO_LIVE, AN_INDEX)  # A change of these spreads to the other replicas.
TAG = {"key": "team", "value": "ann"}
REFUSED_TAG = {"key": "owners", "value": "ann, bob"}  # The model lacks the CRD's rule against it.


def of_spec(spec):
    return {
        TIME_TO_LIVE: spec.get("timeToLive", {}).get("enabled", False),
        AN_INDEX: bool(spec.get("globalSecondaryIndexes")),
        A_STREAM: spec.get("streamSpecification", {}).get("streamEnabled", False),
        A_TAG: TAG in spec.get("tags", ()),
    }


def of_answers(table, time_to_live, tags):
    """The arguments are from DescribeTable, DescribeTimeToLive and ListTagsOfResource."""
    indexes = table.get("GlobalSecondaryIndexes", ())
    return {
        TIME_TO_LIVE: time_to_live["TimeToLiveStatus"] in ("ENABLED", "ENABLING"),
        AN_INDEX: any(each["IndexStatus"] != "DELETING" for each in indexes),
        A_STREAM: table.get("StreamSpecification", {}).get("StreamEnabled", False),
        A_TAG: any(each["Key"] == TAG["key"] for each in tags),
    }


def edit(spec, setting, is_on):
    if setting == TIME_TO_LIVE:
        spec["timeToLive"] = {"attributeName": "expires", "enabled": is_on}
    elif setting == A_STREAM:
        spec["streamSpecification"] = STREAM if is_on else {"streamEnabled": False}
    elif setting == A_TAG:
        set_tag(spec, TAG, is_on)
    elif is_on:
        spec["globalSecondaryIndexes"] = [INDEX]
    else:
        spec.pop("globalSecondaryIndexes", None)


def set_tag(spec, tag, is_on):
    others = [each for each in spec.pop("tags", ()) if each != tag]
    if tags := [*others, tag] if is_on else others:
        spec["tags"] = tags


def request(setting, is_on, arn):
    """Return the operation and the members by which a client changes a setting."""
    if setting == TIME_TO_LIVE:
        wanted = {"AttributeName": "expires", "Enabled": is_on}
        return "UpdateTimeToLive", {"TimeToLiveSpecification": wanted}
    if setting == A_TAG and is_on:
        return "TagResource", {"ResourceArn": arn, "Tags": [{"Key": "team", "Value": "ann"}]}
    if setting == A_TAG:
        return "UntagResource", {"ResourceArn": arn, "TagKeys": ["team"]}
    spec = {}
    edit(spec, setting, is_on)
    body = desired_body(spec)
    if setting == A_STREAM:
        return "UpdateTable", body
    if not is_on:
        deletion = {"Delete": {"IndexName": INDEX["indexName"]}}
        return "UpdateTable", {"GlobalSecondaryIndexUpdates": [deletion]}
    return "UpdateTable", {
        "GlobalSecondaryIndexUpdates": [{"Create": body["GlobalSecondaryIndexes"][0]}],
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    }
