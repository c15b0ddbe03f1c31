"""Requests to SQS and SNS, and their answers, against a model of a queue that fails entries."""

from random import Random

import orjson
import pytest

from stator_core.features.triggers.attempts import Attempts
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.queues import Address, Sends, messages_of
from stator_core.features.triggers.trigger import Settings
from support.triggers.queueing import change

MISMATCH = "SignatureDoesNotMatch"
LATE = "Signature expired: 20270115T070000Z is now earlier than 20270115T074500Z"
QUEUE = Address("sqs", "https://h", "eu-west-1", "111122223333", "q")
FIFO, TOPIC = QUEUE._replace(name="q.fifo"), QUEUE._replace(service="sns")
SHORTER = "One or more parameters are invalid. Reason: Message must be shorter than 1024 bytes."


def sent(address, records, answer):
    """The outcome, and each request's entries. `answer` gives a status and body for those."""
    sends, requests = Sends(address, [*messages_of(Event(records))]), []
    for places in sends.requests():
        requests.append(sends.members(places).get("Entries"))
        status, body = answer(requests[-1])
        sends.note_answer(places, status, body if isinstance(body, bytes) else orjson.dumps(body))
    return sends.outcome(), requests


def take(entries):
    return 200, {"Successful": [{"Id": it["Id"]} for it in entries]}


def of_sns(code, text=""):
    error = f"<Error><Code>{code}</Code><Message>{text}</Message></Error>"
    return f'<ErrorResponse xmlns="urn:sns">{error}</ErrorResponse>'.encode()


def test_a_request_has_ten_messages_within_256_kib_and_a_larger_one_goes_alone():
    sizes = [0] * 12 + [100_000] * 3 + [900_000, 0, 1 << 20, 0]

    outcome, requests = sent(QUEUE, [change(n, "a", "x" * it) for n, it in enumerate(sizes)], take)

    assert [*map(len, requests)] == [10, 4, 1, 1, 2]
    assert requests[0][1] == {"Id": "1", "MessageBody": change(1, "a").json.decode()}
    assert (outcome.done, outcome.delivered, outcome.problem) == (19, 18, None)
    assert [(at, "1,048,576 is the limit" in why) for at, why in outcome.refused] == [(17, True)]


def test_characters_that_sqs_refuses_are_escaped_and_read_back_the_same():
    record = change(1, "a", "\x00\x1f\\\ufffe\uffff\ufffd\U0001f600")

    (message,) = messages_of(Event([record]))

    assert not {"\x00", "\x1f", "\ufffe", "\uffff"} & {*message.body}
    assert orjson.loads(message.body) == orjson.loads(record.json)
    assert message.size == len(record.json) + 6


def test_a_subject_is_one_line_of_under_100_characters():
    (message,) = messages_of(Event([change(1, "a")], is_bare=True, subject="a\nb" + "c" * 97))

    assert message.subject == "a b" + "c" * 96


def test_fifo_requests_are_filled_with_one_change_of_each_item():
    _, requests = sent(FIFO, [change(n, key) for n, key in enumerate("aaabbc")], take)

    ids = [[it["MessageDeduplicationId"] for it in entries] for entries in requests]
    assert ids == [["id0", "id3", "id5"], ["id1", "id4"], ["id2"]]
    assert len({entries[0]["MessageGroupId"] for entries in requests}) == 1


@pytest.mark.parametrize("seed", range(10))
@pytest.mark.parametrize("address", [QUEUE, FIFO], ids=["standard", "fifo"])
def test_each_items_changes_end_in_order_whatever_fails(address, seed):
    random, queue = Random(seed), []
    records = [change(n, random.choice("abcd")) for n in range(40)]

    def answer(entries):
        failed = [it for it in entries if random.random() < 0.2]
        taken = [it for it in entries if it not in failed]
        queue.extend(it["MessageBody"].encode() for it in taken)
        if random.random() < 0.1:  # The answer is lost.
            return 502, b""
        return 200, take(taken)[1] | {"Failed": [{"Id": it["Id"]} for it in failed]}

    attempts = Attempts(records, Settings(retries=0))
    while not attempts.is_over:
        assert attempts.note(sent(address, attempts.records, answer)[0]) is None

    # FIFO keeps the first of equal messages. Of a standard queue's, the last one counts.
    kept = [*dict.fromkeys(queue)] if address.is_fifo else [*dict.fromkeys(queue[::-1])][::-1]
    for key in (b'"a"', b'"b"', b'"c"', b'"d"'):
        assert [it for it in kept if key in it] == [it.json for it in records if key in it.json]


@pytest.mark.parametrize("how", ["request", "entry", "total", "proxy"])
def test_what_is_over_a_queues_own_limit_is_refused_and_its_neighbours_go_on(how):
    queue = []

    def answer(entries):
        long = [it for it in entries if len(it["MessageBody"]) > 1024]
        if how == "request" and long:
            return 400, {"__type": "com.amazonaws.sqs#InvalidParameterValue", "message": SHORTER}
        if how != "entry" and sum(len(it["MessageBody"]) for it in entries) > 1024:
            too_long = {"__type": "AWS.SimpleQueueService.BatchRequestTooLong"}
            return (413, b"<html>") if how == "proxy" else (400, too_long)
        queue.extend(taken := [it for it in entries if it not in long])
        failed = [{"Id": it["Id"], "SenderFault": True, "Message": SHORTER} for it in long]
        return 200, take(taken)[1] | {"Failed": failed}

    outcome, _ = sent(QUEUE, [change(n, "a", "x" * 2000 * (n == 4)) for n in range(12)], answer)

    assert (outcome.done, outcome.problem, [at for at, _ in outcome.refused]) == (12, None, [4])
    assert [int(it["Id"]) for it in queue] == [0, 1, 2, 3, *range(5, 12)]


@pytest.mark.parametrize(
    "address, status, body, problem, is_away",
    [
        (QUEUE, 400, {"__type": "a#RequestThrottled"}, "SQS answers RequestThrottled", True),
        (QUEUE, 403, {"__type": "ThrottlingException"}, "SQS answers ThrottlingException", True),
        (QUEUE, 400, {"__type": "a#Missing", "message": "a\nb"}, "SQS answers Missing: a", False),
        (QUEUE, 403, {"__type": "Denied", "message": "the token"}, "SQS answers Denied", False),
        (QUEUE, 503, b"<html>", "SQS answers 503: the answer is not that of", True),
        (QUEUE, 200, {"Failed": [1]}, "SQS answers 200: the answer is not that of", False),
        (QUEUE, 200, {}, "SQS answers 200: no result for a message", False),
        (TOPIC, 400, of_sns("KMSThrottling"), "SNS answers KMSThrottling", True),
        (TOPIC, 400, of_sns("InvalidParameter", "TopicArn"), "SNS answers InvalidParameter", False),
        (TOPIC, 200, b"<html/>", "SNS answers 200: no result for a message", False),
        (QUEUE, 400, {"__type": "a#RequestExpired"}, "SQS answers RequestExpired", True),
        (QUEUE, 403, {"message": LATE}, "SQS answers 403", True),
        (TOPIC, 403, of_sns(MISMATCH, LATE), f"SNS answers {MISMATCH}", True),
        (TOPIC, 403, of_sns(MISMATCH, "Check your key"), f"SNS answers {MISMATCH}", False),
        (TOPIC, 429, b"", "SNS answers 429: the answer is not that of PublishBatch", True),
    ],
)
def test_a_failure_ends_the_call_and_refuses_nothing(address, status, body, problem, is_away):
    outcome, requests = sent(address, [change(n, "a") for n in range(11)], lambda _: (status, body))

    assert outcome.problem.startswith(problem) and "token" not in outcome.problem
    assert (outcome.done, outcome.is_away, outcome.refused, len(requests)) == (0, is_away, (), 1)
    assert outcome.for_log == problem.partition(":")[0]


def test_sns_tells_of_each_entry():
    body = b"""<R xmlns="urn:sns"><PublishBatchResult><Failed>
        <member><Id>0</Id><Code>InternalError</Code><SenderFault>false</SenderFault></member>
        <member><Id>1</Id><Code>InvalidParameter</Code><SenderFault>true</SenderFault>
            <Message>Invalid parameter: Message too long</Message></member></Failed>
        <Successful><member><Id>2</Id></member><member><Id>3</Id></member></Successful>
        </PublishBatchResult></R>"""

    outcome, _ = sent(
        TOPIC, [change(n, key) for n, key in enumerate("abba")], lambda _: (200, body)
    )

    said = "SNS answers InternalError"
    refused = ((1, "SNS answers InvalidParameter: Invalid parameter: Message too long"),)
    assert outcome == Outcome(0, said, True, also_done={1, 2}, cause=said, refused=refused)


@pytest.mark.parametrize(
    "body",
    [
        {"__type": "com.amazonaws.sqs#MessageTooLong"},
        {"__type": "Sender", "Message": "MessageTooLong; see the SQS docs."},
        {"__type": "com.amazonaws.sqs#InvalidAttributeValue", "message": "InvalidMessageContents"},
        of_sns("MessageTooLong"),
    ],
)
def test_a_message_that_elasticmq_will_never_take_is_refused(body):
    def answer(entries):
        return (400, body) if any(it["Id"] == "1" for it in entries) else take(entries)

    outcome, _ = sent(QUEUE, [change(n, "a") for n in range(3)], answer)

    assert (outcome.done, outcome.problem, [at for at, _ in outcome.refused]) == (3, None, [1])
