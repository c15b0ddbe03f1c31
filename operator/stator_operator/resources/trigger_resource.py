"""Trigger: a table's changes go to a Service or a URL, by the settings of a mapping."""

from __future__ import annotations

from typing import Final

from stator_core.features.triggers.trigger import CONCURRENCY_MAX
from stator_operator.resources.backup_resources import TABLE_NAME
from stator_operator.resources.custom_resource import Column, Resource, condition
from stator_operator.resources.pool_schema.targets import QUEUE_PATTERN, TARGET_PATTERN
from stator_operator.resources.schema import (
    POOL_REFERENCE_CHARACTERS_MAX,
    Boolean,
    Integer,
    ListOf,
    Rule,
    Structure,
    Text,
    object_name,
    status_schema,
    unchangeable,
)

INVOKE_PATH: Final = "/2015-03-31/functions/function/invocations"
ERROR_CHARACTERS_MAX: Final = 1_024

_SERVICE = Structure(
    "The Service of this namespace that is called, by HTTP. It needs a selector and a cluster IP.",
    {
        "name": Text("Its name.", 63, 1, "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"),
        "port": Integer("One of its ports.", 1, 65_535, 80),
        "path": Text(
            f"Without it, {INVOKE_PATH} for Invoke, and / for CloudEvents.",
            1_024,
            1,
            "^/[-A-Za-z0-9._~/:]*$",
        ),
    },
    required=("name",),
)

_HEADER = Structure(
    "A header of every call, by which the Service knows its caller.",
    {
        "name": Text("Its name.", 64, 1, "^[A-Za-z][-A-Za-z0-9]*$", default="Authorization"),
        "secretKeyRef": Structure(
            "Its whole value: an entry of a Secret of this namespace.",
            {
                "name": object_name("The Secret's name."),
                "key": Text("The entry's key.", 253, 1, "^[-._a-zA-Z0-9]+$"),
            },
            required=("name", "key"),
        ),
    },
    required=("secretKeyRef",),
)


def _at_url(description: str, forms: str, pattern: str) -> Structure:
    return Structure(
        f"{description} Its host is NAME.NAMESPACE.svc, a Service of this namespace, unless the"
        " StoragePool's allowedTargets allow the URL.",
        {
            "url": Text(f"As for --function: {forms}.", 1_024, 1, pattern),
            "credentialsSecretName": object_name(
                "A Secret with username and password, with api_key, or with AWS_ACCESS_KEY_ID,"
                " AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN. A bucket takes none."
            ),
            "authoritySecretName": object_name("A Secret whose ca.crt verifies the host."),
        },
        required=("url",),
    )


_QUEUES = "sqs+https://HOST/ACCOUNT/QUEUE or sns+https://HOST/ACCOUNT/TOPIC"
_TARGET = _at_url(
    "In place of a Service: a search index, a bucket of the pool's store, a queue or a topic.",
    f"opensearch+https://HOST/INDEX, s3://BUCKET/PREFIX, {_QUEUES}",
    rf"{TARGET_PATTERN}(\?[-\w=&]*)?$",
)
_ON_FAILURE = _at_url("The queue or topic for notices of dead letters.", _QUEUES, QUEUE_PATTERN)

_SPEC = Structure(
    "The calls that are wanted.",
    {
        "tableName": TABLE_NAME,
        "service": _SERVICE,
        "target": _TARGET,
        "onFailure": _ON_FAILURE,
        "protocol": Text(
            "Lambda's Invoke, or CloudEvents.", values=("Invoke", "CloudEvents"), default="Invoke"
        ),
        "timeoutSeconds": Integer("After how long a call has failed.", 1, 900, 30),
        "header": _HEADER,
        "suspend": Boolean("Whether nothing is sent for now. Records wait for 24 hours.", False),
        "startingPosition": Text(
            "Latest: the changes since this object was created. TrimHorizon: all that the stream"
            " has. ExistingItems: all items, and the changes from then on.",
            values=("Latest", "TrimHorizon", "AtTimestamp", "ExistingItems"),
            default="Latest",
            rules=(unchangeable("startingPosition"),),
        ),
        "startingPositionTimestamp": Text(
            "The time for AtTimestamp.",
            format="date-time",
            rules=(unchangeable("startingPositionTimestamp"),),
        ),
        "batchSize": Integer("The most records of one call.", 1, 10_000, 100),
        "maximumBatchingWindowInSeconds": Integer("How long a batch waits to fill.", 0, 300, 0),
        "parallelizationFactor": Integer(
            "Calls at a time for each partition. An item's changes stay in order.", 1, 10, 1
        ),
        "maximumConcurrency": Integer(
            "Calls at a time from the whole pool. Lambda's emulator needs 1. Without it, no limit.",
            1,
            CONCURRENCY_MAX,
        ),
        "maximumRetryAttempts": Integer(
            "After so many retries records become dead letters. -1: never.", -1, 10_000, -1
        ),
        "maximumRecordAgeInSeconds": Integer(
            "Older records become dead letters. -1: never.",
            -1,
            604_800,
            -1,
            (Rule("self == -1 || self >= 60", "a record's age is -1, or at least 60"),),
        ),
        "bisectBatchOnFunctionError": Boolean("Whether a batch that fails is halved.", False),
        "reportBatchItemFailures": Boolean("Whether an answer's batchItemFailures count.", False),
        "tumblingWindowInSeconds": Integer("The length of windows with a state.", 0, 900, 0),
        "filters": ListOf(
            "Only records that match one of these are sent. Without any, all.",
            Structure(
                "A filter.",
                {"pattern": Text("One of Lambda's patterns, as JSON.", 4_096, 1)},
                required=("pattern",),
            ),
            items_max=5,
        ),
    },
    required=("tableName",),
    rules=(
        Rule(
            "(self.startingPosition == 'AtTimestamp') == has(self.startingPositionTimestamp)",
            "a time is given with startingPosition AtTimestamp, and only with it",
            at=".startingPositionTimestamp",
        ),
        Rule(
            "self.startingPosition != 'ExistingItems' || self.tumblingWindowInSeconds == 0",
            "existing items have no times for a tumbling window",
            at=".tumblingWindowInSeconds",
        ),
        Rule(
            "self.protocol != 'CloudEvents'"
            " || (self.tumblingWindowInSeconds == 0 && !self.reportBatchItemFailures)",
            "tumblingWindowInSeconds and reportBatchItemFailures need the protocol Invoke",
            at=".protocol",
        ),
        Rule("has(self.service) != has(self.target)", "give either service or target"),
        Rule(
            "!has(self.target) || (!has(self.header) && self.protocol == 'Invoke'"
            " && self.tumblingWindowInSeconds == 0 && !self.reportBatchItemFailures)",
            "header, protocol, tumblingWindowInSeconds and reportBatchItemFailures need a service",
            at=".target",
        ),
    ),
)

TRIGGER = Resource(
    kind="Trigger",
    plural="triggers",
    short_name="trg",
    description="Sends the changes of a Table to a Service or a URL, at least once and in order.",
    spec=_SPEC,
    status=status_schema(
        "How it is. The figures may be a minute old.",
        {
            "pool": Text("The StoragePool of the table.", POOL_REFERENCE_CHARACTERS_MAX),
            "uuid": Text("That of its event source mapping.", 36),
            "state": Text("Active, or in one word why it is not.", 64),
            "lagSeconds": Integer("Roughly, the age of the oldest change that it lacks.", 0),
            "lastError": Text("Why the last call that failed did.", ERROR_CHARACTERS_MAX),
            "lastErrorTime": Text("When that was.", format="date-time"),
            "deadLetters": Integer("How many records it has given up and kept.", 0),
            "droppedRecords": Integer("How many it gave up while the dead letters were full.", 0),
            "missedRecords": Integer("How many have left the stream undelivered.", 0),
            "updateTime": Text("When these figures last changed.", format="date-time"),
        },
    ),
    columns=(
        Column("Table", ".spec.tableName"),
        Column("Service", ".spec.service.name"),
        Column("Ready", condition("Ready", "status")),
        Column("State", ".status.state"),
        Column("Lag", ".status.lagSeconds", "integer"),
        Column("Dead letters", ".status.deadLetters", "integer"),
        Column("Target", ".spec.target.url", wide=True),
        Column("Missed", ".status.missedRecords", "integer", wide=True),
        Column("UUID", ".status.uuid", wide=True),
        Column("Last error", ".status.lastError", wide=True),
    ),
    selectable=(".spec.tableName",),
)
