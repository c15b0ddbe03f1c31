"""For tests of SQS and SNS: stream records, and queues and topics in moto's server."""

from __future__ import annotations

import json
from contextlib import closing, contextmanager

import orjson

from stator_core.features.triggers.records import Record

STREAM = "arn:aws:dynamodb:us-east-1:111122223333:table/T/stream/2026-01-01T00:00:00.000"
REGION, ACCOUNT = "eu-west-1", "123456789012"  # The account is moto's.
KEYS = {
    "AWS_ACCESS_KEY_ID": "AKIAQUEUES0EXAMPLE",
    "AWS_SECRET_ACCESS_KEY": "the-secret-of-the-queues",
    "AWS_SESSION_TOKEN": "the-token-of-the-queues",
}


def change(number, key, text=""):
    inner = {"Keys": {"pk": {"S": key}}, "ApproximateCreationDateTime": number, "text": text}
    shown = orjson.dumps({"dynamodb": inner, "eventSourceARN": STREAM})
    return Record(number + 1, "shard", str(number), f"id{number}", shown)


def arn_of(service, name):
    return f"arn:aws:{service}:{REGION}:{ACCOUNT}:{name}"


class Queues:
    """`queue` and `topic` make one, and give the flag that binds it. A topic has a queue too."""

    def __init__(self, url, sqs, sns, credentials):
        self._url, self._sqs, self._sns, self._credentials = url, sqs, sns, credentials
        self._got = {}

    def queue(self, name, **attributes):
        fifo = {"FifoQueue": "true"} if name.endswith(".fifo") else {}
        self._sqs.create_queue(QueueName=name, Attributes=attributes | fifo)
        return self._flag("sqs", name)

    def topic(self, name):
        self.queue(name)
        fifo = {"FifoTopic": "true"} if name.endswith(".fifo") else {}
        topic = self._sns.create_topic(Name=name, Attributes=fifo)["TopicArn"]
        self._sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=arn_of("sqs", name))
        return self._flag("sns", name)

    def received(self, name):
        """The bodies of all that the queue has got so far."""
        url, got = f"{self._url}/{ACCOUNT}/{name}", self._got.setdefault(name, [])
        while new := self._sqs.receive_message(QueueUrl=url, MaxNumberOfMessages=10).get(
            "Messages"
        ):
            got += [json.loads(it["Body"]) for it in new]
            taken = [{"Id": it["MessageId"], "ReceiptHandle": it["ReceiptHandle"]} for it in new]
            self._sqs.delete_message_batch(QueueUrl=url, Entries=taken)
        return got

    def _flag(self, service, name):
        query = f"region={REGION}&credentials={self._credentials}"
        function = name.replace(".", "-")
        return f"--function=to-{function}={service}+{self._url}/{ACCOUNT}/{name}?{query}"


@contextmanager
def moto_queues(folder):
    import boto3

    from support.migrating import Moto

    folder.mkdir()
    for name, value in KEYS.items():
        (folder / name).write_text(value)
    moto, session = Moto(folder).start(), boto3.Session("id", "secret", region_name=REGION)
    try:
        with (
            closing(session.client("sqs", endpoint_url=moto.url)) as sqs,
            closing(session.client("sns", endpoint_url=moto.url)) as sns,
        ):
            yield Queues(moto.url, sqs, sns, folder)
    finally:
        moto.kill()
