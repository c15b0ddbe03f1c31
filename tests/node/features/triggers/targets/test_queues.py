"""Queues and topics as targets: their URLs, requests as botocore makes them, and moto's server."""

import asyncio
import json
from urllib.parse import parse_qsl

import botocore.session
import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.serialize import create_serializer

from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.trigger import Definition, Settings
from stator_node.features.triggers.targets import queues
from stator_node.features.triggers.targets.posts import Answer, NoAnswer
from support import virtual_time
from support.access.access_policies import deny
from support.blackbox import wait_for
from support.global_tables.two_regions import THERE, endpoint, is_denied
from support.monitoring.past_minutes import alarm
from support.triggers.queueing import KEYS, arn_of, change, moto_queues

QUEUE = "sqs+http://127.0.0.1:9/111122223333/q"


def send(url, event, post):
    definition = Definition("u", "f", Settings(), queues.target_of(url, KEYS))
    return virtual_time.run(queues.send(post, definition, event))


@pytest.mark.parametrize(
    "url, arn",
    [
        (QUEUE, "aws:sqs:us-east-1"),
        (f"{QUEUE}?region=us-gov-west-1", "aws-us-gov:sqs:us-gov-west-1"),
        ("sns+https://sns.cn-north-1.example/111122223333/q", "aws-cn:sns:cn-north-1"),
        ("sqs+https://vpce-1.sqs.eu-west-2.example/111122223333/q", "aws:sqs:eu-west-2"),
    ],
)
def test_a_url_gives_the_arn(url, arn):
    assert queues.address_of(queues.target_of(url, KEYS)).arn == f"arn:{arn}:111122223333:q"


@pytest.mark.parametrize(
    "url", ["sqs+http://h/q", "sns+http:///111122223333/q", f"{QUEUE}/r", f"{QUEUE}?key=hidden"]
)
def test_another_url_is_refused_and_not_shown(url):
    with pytest.raises(ValueError, match=r"the URL is s[qn]s\+http.*12 digits$"):
        queues.target_of(url, KEYS)


def test_a_key_is_needed():
    with pytest.raises(ValueError, match="there is no AWS_ACCESS_KEY_ID"):
        queues.target_of(QUEUE, {})


@pytest.mark.parametrize("service", ["sqs", "sns"])
def test_body_and_signature_are_those_of_botocore(service):
    record, posted = change(1, "a", "ä &+=%"), []

    async def post(target, body, headers):
        posted.extend((target.url, body, dict(headers)))
        return Answer(500, {}, b"")

    url = f"{service}+http://127.0.0.1:9/111122223333/q.fifo?region=eu-west-1"
    send(url, Event([record], is_bare=True, subject="Ä b"), post)

    url, body, headers = posted
    ours = json.loads(body) if service == "sqs" else dict(parse_qsl(body.decode()))
    group = ours.get("PublishBatchRequestEntries.member.1.MessageGroupId")
    entry = {"Id": "0", "MessageDeduplicationId": "id1"}
    if service == "sqs":
        entry |= {"MessageBody": record.json.decode()}
        entry |= {"MessageGroupId": ours["Entries"][0]["MessageGroupId"]}
        name, members = "SendMessageBatch", {"Entries": [entry]}
        members["QueueUrl"] = "http://127.0.0.1:9/111122223333/q.fifo"
    else:
        entry |= {"Message": record.json.decode(), "Subject": "Ä b", "MessageGroupId": group}
        name, members = "PublishBatch", {"PublishBatchRequestEntries": [entry]}
        members["TopicArn"] = "arn:aws:sns:eu-west-1:111122223333:q.fifo"
    model = botocore.session.get_session().get_service_model(service)
    serializer = create_serializer(model.protocol)
    theirs = serializer.serialize_to_request(members, model.operation_model(name))
    assert ours == (json.loads(theirs["body"]) if service == "sqs" else theirs["body"])
    assert url == f"http://127.0.0.1:9{theirs['url_path']}"

    request = AWSRequest("POST", url, theirs["headers"], body)
    request.context["timestamp"] = headers["x-amz-date"]
    signer = SigV4Auth(Credentials(*KEYS.values()), service, "eu-west-1")
    signer._modify_request_before_signing(request)
    to_sign = signer.string_to_sign(request, signer.canonical_request(request))
    signer._inject_signature_to_request(request, signer.signature(to_sign, request))
    assert headers["authorization"] == request.headers["Authorization"]


@pytest.mark.parametrize("is_slow", [False, True])
def test_what_was_taken_counts_when_the_queue_goes_away_or_the_time_is_up(is_slow):
    async def post(_target, body, _headers):
        entries = json.loads(body)["Entries"]
        await asyncio.sleep(20 * is_slow)
        if entries[0]["Id"] == "20" and not is_slow:
            raise NoAnswer("gone", is_away=True)
        return Answer(200, {}, json.dumps({"Successful": entries}).encode())

    outcome = send(QUEUE, Event([change(n, "a") for n in range(50)]), post)

    assert (outcome.done, outcome.is_away) == (20, True)


def test_a_refused_message_that_is_no_change_has_failed():
    async def post(*_):
        return Answer(413, {}, b"{}")

    outcome = send(QUEUE, Event([change(1, "a")], is_bare=True), post)

    assert (outcome.done, outcome.problem, outcome.refused) == (0, "SQS answers 413", ())


@pytest.fixture(scope="module")
def served(tmp_path_factory):
    """A server with queues and topics at moto. `to-gone` is bound to a queue that is not there."""
    folder = tmp_path_factory.mktemp("queues")
    with moto_queues(folder / "moto") as moto:
        flags = [moto.queue("small", MaximumMessageSize="2048"), moto.topic("changes.fifo")]
        flags += moto.queue("failures"), moto.topic("ops"), moto.queue("alarms.fifo")
        flags.append(flags[0].replace("small", "gone"))
        with endpoint(folder / "stator", *flags, f"--audit={folder / 'audit'}") as running:
            running.moto, running.audit = moto, folder / "audit"
            yield running
            shown = json.dumps(running.admin[THERE].surely("StatorListTriggers"))
            shown += running.server.written
            assert not any(it in shown for it in (*KEYS.values(), "Traceback"))


def streamed(served, name):
    """The members of a mapping on a new table."""
    stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
    table = served.admin[THERE].create(name, StreamSpecification=stream)
    return {"EventSourceArn": table["LatestStreamArn"], "StartingPosition": "TRIM_HORIZON"}


def received(served, name, count):
    look = lambda: served.moto.received(name)[count - 1 :] or None
    wait_for(look, f"{count} messages in {name}", 60)
    return served.moto.received(name)


def on_failure(service, name):
    return {"DestinationConfig": {"OnFailure": {"Destination": arn_of(service, name)}}}


@pytest.mark.long
def test_changes_and_failures_reach_moto_and_what_is_too_large_is_a_dead_letter(served):
    ask, source = served.admin[THERE].surely, streamed(served, "Changes")
    texts = ["a\uffff\x00ä", "x" * 3_000, "x" * 300_000, "z"]
    for text in texts:
        ask("PutItem", TableName="Changes", Item={"pk": {"S": "a"}, "text": {"S": text}})
    create = lambda name, **more: ask(
        "lambda:CreateEventSourceMapping", FunctionName=name, **source, **more
    )["UUID"]
    small, topic = create("to-small"), create("to-changes-fifo")
    gone = create("to-gone", MaximumRetryAttempts=0, **on_failure("sqs", "failures"))

    def letters(uuid, count):
        look = lambda: ask("StatorListDeadLetters", UUID=uuid)["DeadLetters"]
        wait_for(lambda: look()[count - 1 :] or None, "dead letters")
        return look()

    text_of = lambda record: record["dynamodb"]["NewImage"]["text"]["S"]
    assert [*map(text_of, received(served, "small", 2))] == [texts[0], texts[3]]
    assert [text_of(json.loads(it["Record"])) for it in letters(small, 2)] == texts[1:3]
    published = [json.loads(it["Message"]) for it in received(served, "changes.fifo", 3)]
    assert [*map(text_of, published)] == [*texts[:2], texts[3]]
    assert ["SNS answers" in it["Error"] for it in letters(topic, 1)] == [True]
    (failure,), kept = received(served, "failures", 1), letters(gone, 4)
    info = failure["DDBStreamBatchInfo"]
    assert (info["batchSize"], info["streamArn"]) == (4, source["EventSourceArn"])
    assert info["startSequenceNumber"] == kept[0]["SequenceNumber"]
    assert "SQS answers" in kept[0]["Error"]


@pytest.mark.long
def test_an_alarm_reaches_a_topic_and_a_queue_at_moto(served):
    ask, actions = served.admin[THERE].surely, [arn_of("sns", "ops"), arn_of("sqs", "alarms.fifo")]
    ask("monitoring:PutMetricAlarm", **alarm("Busy", AlarmActions=actions))
    ask("monitoring:SetAlarmState", AlarmName="Busy", StateValue="ALARM", StateReason="a drill")

    for name in ("ops", "alarms.fifo"):
        (notification,) = received(served, name, 1)
        assert notification["Subject"] == 'ALARM: "Busy" in US East (N. Virginia)'
        assert json.loads(notification["Message"])["NewStateReason"] == "a drill"


@pytest.mark.long
def test_a_deny_keeps_a_user_from_naming_a_bound_destination(served):
    ann, members = served.ann[THERE], streamed(served, "Guarded") | {"FunctionName": "to-small"}
    create, update = (f"lambda:{it}EventSourceMapping" for it in ("Create", "Update"))
    unbound, failures = arn_of("sqs", "unbound"), arn_of("sqs", "failures")
    served.grant(
        deny("sqs:SendMessage", [unbound, failures]), deny("sns:Publish", arn_of("sns", "ops"))
    )

    assert is_denied(ann(create, **members, **on_failure("sqs", "failures")))
    uuid = ann.surely(create, **members, **on_failure("sqs", "unbound"))["UUID"]
    assert is_denied(ann(update, UUID=uuid, **on_failure("sns", "ops")))
    ann.surely(update, UUID=uuid, **on_failure("sns", "changes.fifo"))
    wait_for(lambda: arn_of("sns", "ops") in served.audit.read_text() or None, "the audit")

    served.grant(deny("sqs:SendMessage"))
    assert is_denied(ann(update, UUID=uuid, BatchSize=1))
    assert is_denied(ann(create, **members | {"FunctionName": "to-small:live"}))
