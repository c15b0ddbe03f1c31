"""A log and objects with a marked value in each place that can hold an item or a secret."""

import json
import traceback

from stator_core.features.access.audit.records import AuditEvent, Outcome, Recorder, Who

MARK = "Mk7qZp2W"
AT = "2027-01-01 00:00:00,000"
POLICY = {"Condition": {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": [MARK]}}}


def audit_lines():
    """Return real records of an audit that shows all values."""
    who = Who(None, "AKIAADMIN", "111122223333", "us-east-1", "10.0.0.1", "boto3")
    requests = {
        "PutItem": {"TableName": "Music", "Item": {"pk": {"S": MARK}}},
        "ExecuteStatement": {"Statement": f"SELECT * FROM Music WHERE pk = '{MARK}'"},
        "PutResourcePolicy": {
            "ResourceArn": "arn:aws:dynamodb:us-east-1:111122223333:table/Music",
            "Policy": json.dumps(POLICY),
        },
    }
    refused = Outcome(code="ValidationException", message=f"{MARK} is no number")
    events = (AuditEvent(name, body, who, 0.0, "7") for name, body in requests.items())
    return [Recorder({}, "all").record(each, refused, "id").line.decode() for each in events]


def fail():
    try:
        int(MARK)
    except ValueError as error:
        raise KeyError(MARK) from ExceptionGroup(MARK, [error, OSError(f"a\n    {MARK}\n{MARK}")])


def marked_log():
    try:
        fail()
    except KeyError:
        failure = traceback.format_exc()
    lines = (
        "Stator is ready",
        *audit_lines(),
        f"{AT} ERROR stator_node.api.http.connection: request 7, PutItem, failed\n{failure}",
        f"{AT} INFO stator_node.features.triggers.local_functions.handlers: mail: {MARK}\n{MARK}",
        f"{AT} INFO stator_node.x: later, by http://ann:{MARK}@proxy",
    )
    return "\n".join(lines) + "\n"


def marked_objects():
    stalled = {"reason": "Stalled", "message": f"KeyError: {MARK}"}
    variables = {"OTEL_EXPORTER_OTLP_HEADERS": MARK, "HTTPS_PROXY": f"http://a:{MARK}@stays"}
    return [
        {
            "kind": "Trigger",
            "spec": {"filters": [{"pattern": json.dumps({"dynamodb": {"Keys": MARK}})}]},
            "status": {
                "lastError": MARK,
                "conditions": [stalled, {"reason": "NoStream", "message": "stays"}],
            },
        },
        {"kind": "Event", "involvedObject": {"kind": "Trigger", "name": "stays"}, **stalled},
        {"kind": "Table", "spec": {"a": POLICY, "b": json.dumps(POLICY), "tableName": "stays"}},
        {
            "kind": "Pod",
            "spec": {
                "containers": [{"env": [{"name": a, "value": b} for a, b in variables.items()]}]
            },
            "status": {"containerStatuses": [{"state": {"terminated": {"message": marked_log()}}}]},
        },
    ]
