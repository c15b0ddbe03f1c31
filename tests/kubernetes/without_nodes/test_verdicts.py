"""A real API server and the pool's own checks judge the same specs, and must agree.

Each spec is a good one with a few members drawn anew, from values at both sides of every limit.
What a schema cannot know is listed in `BEYOND_A_SCHEMA`, which must stay true as well.
"""

from __future__ import annotations

import copy
import itertools
import json
import random
import sys
import unicodedata
import zoneinfo
from collections import Counter
from contextlib import suppress
from datetime import UTC, datetime

import pytest

import table_specs
from operators import define_resources
from released.releases import LATEST, source
from resource_changes import an_object, table
from samples.sample_backups import SPECS
from samples.sample_refusals import BOUNDS, MISTAKES, UNITS, scaled_at
from stator_core import limits
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.features.backups.requests import overrides, recovery, restore
from stator_core.features.capacity.scaling import specs as scaling_specs
from stator_core.features.capacity.scaling.targets import Given
from stator_core.features.operator_api.specs import desired_table
from stator_core.features.operator_api.specs.table_objects import (
    desired_body,
    spec_of_body,
    used_definitions,
)
from stator_core.requests.tables import create_table
from stator_core.requests.tables.tags import tags_of
from stator_operator.backups import restore_plan, schedule
from stator_operator.backups.outcome import Blocked
from stator_operator.kubernetes.kinds import kind_of
from support.blackbox import wait_for
from table_specs import including, index, vector_index
from testbed import api
from testbed.proxy import proxy_of

DRAWS = 1_500
NOW = datetime(2027, 1, 8, tzinfo=UTC)
ABSENT = object()
DENY = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": "*"}
ARN = "arn:aws:dynamodb:eu-west-1:000000000000:table/Music/backup/01700000000000-0123abcd"


@pytest.fixture(scope="module")
def proxy(api_server, tmp_path_factory):
    define_resources(api_server.kubectl)
    with proxy_of(api_server.kubectl, tmp_path_factory.mktemp("proxy")) as made:
        yield made


def refusal_by_kubernetes(proxy, body):
    try:
        proxy.write("POST", kind_of(body).path("default"), body, dryRun="All")
    except api.Refused as refused:
        return str(refused)
    return None


def refusal_by(check, spec):
    try:
        check(copy.deepcopy(spec))
    except (DynamoDBError, Blocked) as refused:
        return repr(refused)
    return None


def assert_same_verdicts(proxy, kind, check, specs):
    verdicts, unlike = Counter(), []
    for spec in specs:
        ours, theirs = refusal_by(check, spec), refusal_by_kubernetes(proxy, an_object(kind, spec))
        verdicts[ours is None] += 1
        if (ours is None) != (theirs is None):
            unlike.append(f"pool: {ours}; Kubernetes: {theirs}; {json.dumps(spec)[:1_500]}")
    assert not unlike, "\n".join([f"{len(unlike)} differ", *sorted(unlike, key=len)[:12]])
    assert min(verdicts[True], verdicts[False]) > verdicts.total() / 10, verdicts


def made_by_pool(spec):
    """Return the table after all checks of the spec that need no state."""
    spec = {"billingMode": "PAY_PER_REQUEST", **spec}
    desired = desired_table.parse(
        desired_body(spec | {"attributeDefinitions": used_definitions(spec)})
    )
    made = create_table.parse(desired.body).table(itertools.count(1), "id", 0, "eu-1", "0" * 12)
    if desired.recovery_days:
        wanted = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": desired.recovery_days}
        recovery.parse_update({"TableName": made.name, "PointInTimeRecoverySpecification": wanted})
    for key, wanted in desired.scaling.items():
        scaling_specs.applied(None, key, made, wanted, Given(NOW.timestamp(), lambda: "id", zone))
    return made


def zone(name):
    with suppress(zoneinfo.ZoneInfoNotFoundError, ValueError):
        return zoneinfo.ZoneInfo(name)
    return None


def check_schedule(spec):
    schedule.runs({"spec": spec, "metadata": {"creationTimestamp": "2026-01-01T00:00:00Z"}}, NOW)


def check_restore(spec):
    """Raise unless the restore fits a source of either billing mode that has all its indexes."""
    status = {"backupArn": spec["source"]["backupArn"], "sourceTableId": "id"}
    request = restore_plan.request({"spec": spec, "status": status, "metadata": {"uid": "1"}})
    restore.parse_from_backup(request)
    for start in (table_specs.rich, table_specs.with_indexes, table_specs.with_vectors):
        with suppress(ValidationException):
            return create_table.parse(overrides.definition(made_by_pool(start()), request))
    raise ValidationException("it fits no source")


def drawn(starts, choices, count=DRAWS):
    """Yield specs: each choice by itself, and then two or three at once.

    `choices` has values by path. A path whose parent the spec lacks changes nothing.
    """
    draw = random.Random(1)
    every = [(path, value) for path, values in choices.items() for value in values]
    singly = [(start, [change]) for change in every for start in starts]
    mixed = [(draw.choice(starts), draw.sample(every, draw.randint(2, 3))) for _ in range(count)]
    for start, changes in (*singly, *mixed):
        spec = copy.deepcopy(start)
        for path, value in changes:
            with suppress(LookupError):
                put(
                    spec, [int(step) if step.isdigit() else step for step in path.split(".")], value
                )
        yield spec


def put(place, steps, value):
    for step in steps[:-1]:
        place = place[step]
    if value is ABSENT:
        del place[steps[-1]]
    else:
        place[steps[-1]] = copy.deepcopy(value)


def without(members, name):
    return {key: value for key, value in members.items() if key != name}


def policy_of_accounts(count):
    """Its normal form is over twice as long."""
    principal = {"AWS": [f"{number:012}" for number in range(count)]}
    return json.dumps({"Statement": DENY | {"Principal": principal}})


NAMES = ("", "a", "Artist", "Song", "Year", "Label", "Shop", "Sound", "é" * 255, "a" * 256)
INDEX_NAMES = ("ab", "abc", "a b", "ByYear", "ByLabel", "Alike", "a" * 255, "a" * 256)
AMOUNTS = (0, 1, limits.THROUGHPUT_UNITS_VALUE_MAX, limits.THROUGHPUT_UNITS_VALUE_MAX + 1)
CAPS = (ABSENT, {}, *({"maxReadRequestUnits": units} for units in (-1, *AMOUNTS)))
WARM = ({}, *({"writeUnitsPerSecond": units} for units in AMOUNTS[1:]))
THROUGHPUTS = (ABSENT, *(UNITS | {"readCapacityUnits": units} for units in AMOUNTS))
TAG_TEXTS = ("", "ann, bob", "a b_.:/=+@-", "Zoë 東京", "a\n", "50%", "🙂", "e\u0301", "aws:a")
PROJECTIONS = (
    *({"projectionType": kind} for kind in ("ALL", "KEYS_ONLY", "INCLUDE", "SOME")),
    *(including({"indexName": "a"}, count)["projection"] for count in (0, 1, 18, 19, 20, 21)),
    {"projectionType": "ALL", "nonKeyAttributes": ["a"]},
    {"projectionType": "INCLUDE", "nonKeyAttributes": ["a", "a"]},
)
POLICIES = (
    *({}, "", " ", "all", DENY, {"Statement": DENY}, {"Statement": []}, {"Statements": [DENY]}),
    *({"Version": version, "Statement": [DENY]} for version in ("2012-10-17", "2012")),
    *({"Statement": [DENY | {"Effect": effect}]} for effect in ("deny", "Refuse")),
    *({"Statement": [without(DENY, name)]} for name in DENY),
    *({"Statement": without(DENY, name)} for name in DENY),
    {"Statement": [without(DENY, "Action") | {"NotAction": "dynamodb:Scan"}]},
    {"Statement": ["all"]},
    *(json.dumps(DENY, indent=1).ljust(limits.RESOURCE_POLICY_BYTES_MAX + it) for it in (0, 1)),
    policy_of_accounts(1_200),
)
SCALINGS = (
    {"read": BOUNDS},
    {"read": BOUNDS, "write": BOUNDS},
    *({"read": BOUNDS | {"minCapacity": units}} for units in (0, 9, 10)),
    {"read": BOUNDS | {"maxCapacity": limits.SCALING_UNITS_MAX}},
    *({"read": BOUNDS | {"targetValue": percent}} for percent in (9, 10, 90, 91)),
    *({"read": BOUNDS | {"targetValue": 50, "scaleInCooldown": wait}} for wait in (-1, 0)),
)
TABLE_CHOICES = {
    "tableName": INDEX_NAMES,
    "billingMode": ("PROVISIONED", "PAY_PER_REQUEST", "FREE"),
    "attributeDefinitions.0.attributeType": ("S", "N", "B", "BOOL"),
    "keySchema.0.attributeName": NAMES,
    "keySchema.1": (ABSENT, *table_specs.key(("Year", "RANGE"), ("Year", "HASH"))),
    "localSecondaryIndexes": (ABSENT, []),
    "localSecondaryIndexes.0.indexName": INDEX_NAMES,
    "localSecondaryIndexes.0.keySchema.1.attributeName": NAMES,
    "localSecondaryIndexes.0.projection": PROJECTIONS,
    "globalSecondaryIndexes": (
        *(ABSENT, []),
        *([index(f"by-{n}", ("Year", "HASH")) for n in range(count)] for count in (20, 21)),
        [including(index(f"by-{n}", ("Year", "HASH")), 20) for n in range(5)],
    ),
    "globalSecondaryIndexes.0.indexName": INDEX_NAMES,
    "globalSecondaryIndexes.0.keySchema.0.attributeName": NAMES,
    "globalSecondaryIndexes.0.keySchema.0.keyType": ("RANGE",),
    "globalSecondaryIndexes.0.keySchema.1.keyType": ("HASH",),
    "globalSecondaryIndexes.0.projection": PROJECTIONS,
    "vectorIndexes": ([], [vector_index()], [vector_index(f"v-{n}") for n in range(6)]),
    "vectorIndexes.0.indexName": INDEX_NAMES,
    "vectorIndexes.0.vectorAttribute.attributeName": NAMES,
    "vectorIndexes.0.searchSchema.1.attributeName": NAMES,
    "vectorIndexes.0.dimensions": (0, 1, 4_096, 4_097),
    "vectorIndexes.0.projection": PROJECTIONS,
    **{
        part + member: values
        for part in ("", "globalSecondaryIndexes.0.")
        for member, values in (
            ("provisionedThroughput", THROUGHPUTS),
            ("onDemandThroughput", CAPS),
            ("warmThroughput", WARM),
            ("autoScaling", SCALINGS),
        )
    },
    "streamSpecification.streamEnabled": (False,),
    "streamSpecification.streamViewType": (ABSENT, "KEYS_ONLY", "ALL"),
    "timeToLive.attributeName": NAMES,
    "pointInTimeRecovery": [{"enabled": True, "recoveryPeriodInDays": it} for it in (0, 1, 35, 36)],
    "tags": [[{"key": f"k{n}", "value": ""} for n in range(count)] for count in (0, 50, 51)],
    "tags.0.key": (*TAG_TEXTS, "AWS:a", "é" * 128, "a" * 129),
    "tags.0.value": (*TAG_TEXTS, "é" * 256, "a" * 257),
    "tableClass": ("STANDARD", "STANDARD_INFREQUENT_ACCESS", "COLD"),
    "sseSpecification": [
        {"enabled": enabled} | kind | key
        for enabled in (True, False)
        for kind in ({}, {"sseType": "KMS"}, {"sseType": "AES256"})
        for key in ({}, {"kmsMasterKeyId": "alias/a"}, {"kmsMasterKeyId": ""})
    ],
    "resourcePolicy": POLICIES,
}
TABLES = (table_specs.rich(), table_specs.with_vectors())


@pytest.mark.parametrize("words", MISTAKES)
def test_a_refusal_says_what_to_change(proxy, words):
    assert words in refusal_by_kubernetes(proxy, MISTAKES[words])


def test_tables(proxy):
    assert_same_verdicts(proxy, "Table", made_by_pool, drawn(TABLES, TABLE_CHOICES))


def test_every_table_that_the_pool_has_can_be_mirrored(proxy):
    for spec in drawn(TABLES, TABLE_CHOICES, count=0):
        if refusal_by(made_by_pool, spec) is None:
            mirrored = spec_of_body(desired_table.body_of(made_by_pool(spec), with_warm=True))
            assert refusal_by_kubernetes(proxy, table(mirrored | {"pool": "default"})) is None


def tagged(texts):
    tags = [{"key": f"k{number}", "value": text} for number, text in enumerate(texts)]
    return table_specs.plain() | {"tags": tags}


def test_every_character_of_the_pools_tags_is_taken(proxy):
    def is_taken(character):
        return refusal_by(tags_of, [{"Key": "a", "Value": character}]) is None

    assigned = (chr(n) for n in range(sys.maxunicode) if unicodedata.category(chr(n)) != "Cn")
    taken = filter(is_taken, assigned)
    values = map("".join, itertools.batched(taken, limits.TAG_VALUE_CHARACTERS_MAX, strict=False))
    for texts in itertools.batched(values, limits.TAGS_PER_RESOURCE_MAX, strict=False):
        assert refusal_by_kubernetes(proxy, table(tagged(texts))) is None
    assert_same_verdicts(proxy, "Table", made_by_pool, (tagged([chr(n)]) for n in range(256)))


TERMS = (
    *("*", "?", "0", "1", "07", "8", "12", "13", "23", "24", "31", "32", "59", "60", "1970"),
    *("2199", "2200", "1-5", "1-", "1-2-3", "1,5", "1,", "*/5", "*/0", "1-5/2", "2/3", "/3", "x"),
    *("jan", "JAN-MAR", "MON", "mon-FRI", "L", "LW", "15W", "32W", "5L", "5#2", "5#6", "MON#1"),
    "1)",
)
ZONES = ("UTC", "Europe/Berlin", "Etc/GMT+1", "+01:00", "Europe Berlin", "../UTC")


def with_each_term(text):
    fields = text.split()
    yield from (" ".join(fields[1:]), f"{text} *", f" {text}\t", text.replace(" ", "\u00a0"))
    for place, term in itertools.product(range(len(fields)), TERMS):
        yield " ".join([*fields[:place], term, *fields[place + 1 :]])


@pytest.mark.parametrize("kind", ["ScheduledBackup", "ScheduledExport", "Rehearsal"])
def test_schedules(proxy, kind):
    choices = {"schedule": ["@daily", *with_each_term("0 3 * * *")], "timeZone": ZONES}

    assert_same_verdicts(proxy, kind, check_schedule, drawn([SPECS[kind]], choices, count=0))


def test_schedules_of_auto_scaling(proxy):
    crons = (*with_each_term("0 8 ? * 2 *"), *with_each_term("0 8 1 * ? *"))
    rates = ("1 day", "5minutes", "0 days", "1 week", "1.5 hours", "1234567890 days")
    times = ("2030-01-31T08:00:00", "2030-13-01T08:00:00", "2030-01-31T08:60:00", "2030-01-31")
    texts = [f"cron({text})" for text in crons] + [f"rate({text})" for text in rates]
    texts += ["daily", "CRON(0 8 ? * 2 *)", *(f"at({text})" for text in times)]
    specs = [*map(scaled_at, texts), *(scaled_at("rate(1 day)", timeZone=it) for it in ZONES)]

    assert_same_verdicts(proxy, "Table", made_by_pool, specs)


def test_the_most_schedules_are_not_too_dear_to_check(proxy):
    text = f"cron({','.join(map(str, range(60)))} {','.join(map(str, range(24)))} ? * MON-FRI *)"
    schedules = [{"name": f"s{n}", "schedule": text, "minCapacity": 2} for n in range(20)]
    scaling = {"autoScaling": dict.fromkeys(("read", "write"), BOUNDS | {"schedules": schedules})}
    indexes = [index(f"by-{n}", ("Year", "HASH")) | scaling for n in range(20)]
    spec = table_specs.rich() | scaling | {"globalSecondaryIndexes": indexes}

    assert refusal_by_kubernetes(proxy, table(spec)) is None


def test_restores(proxy):
    indexes = ("localSecondaryIndexes", "globalSecondaryIndexes", "vectorIndexes")
    kept = {name: table_specs.with_vectors()[name] for name in indexes}
    start = SPECS["Restore"] | {"source": {"backupArn": ARN}}
    starts = [start | {"overrides": it} for it in ({}, kept, without(kept, "vectorIndexes"))]
    choices = {
        "tableName": INDEX_NAMES,
        "source.backupArn": ("one", ARN.partition("/backup")[0], ARN.replace("backup", "export")),
        "overrides.billingMode": ("PROVISIONED", "PAY_PER_REQUEST"),
        "overrides.vectorIndexes": ([],),
        **{f"overrides.{name}.0.indexName": ("ByYear", "Alike", "Other") for name in indexes},
        **{
            f"overrides.{part}{member}": values
            for part in ("", "globalSecondaryIndexes.0.")
            for member, values in (
                ("provisionedThroughput", THROUGHPUTS),
                ("onDemandThroughput", CAPS),
            )
        },
    }

    assert_same_verdicts(proxy, "Restore", check_restore, drawn(starts, choices, DRAWS // 3))


def with_policy(policy):
    return table_specs.plain() | {"resourcePolicy": policy}


def test_a_policy_is_stored_as_it_is_applied_in_either_form(api_server, proxy):
    statement = DENY | {"Sid": "one", "Condition": {"Bool": {"aws:SecureTransport": False}}}
    policies = ({"Id": "a", "Statement": [statement]}, json.dumps(DENY), {"Statement": statement})
    with api_server.kubectl.namespace() as namespace:
        for policy in ({}, *policies, statement, ""):
            body = table(with_policy(policy))
            stored = proxy.write("PATCH", kind_of(body).path(namespace, "one"), body)
            assert stored["spec"]["resourcePolicy"] == policy


BEYOND_A_SCHEMA = (
    ("Table", made_by_pool, with_policy("{no JSON}")),
    ("Table", made_by_pool, with_policy({"Statement": DENY | {"Action": "dynamodb:Skan"}})),
    ("Table", made_by_pool, with_policy({"Statement": [DENY] * 500})),
    ("Table", made_by_pool, scaled_at("at(2030-02-30T08:00:00)")),
    ("Table", made_by_pool, scaled_at("rate(1 day)", timeZone="Berlin")),
    ("Rehearsal", check_schedule, SPECS["Rehearsal"] | {"schedule": "0 3 30 2 *"}),
    ("Rehearsal", check_schedule, SPECS["Rehearsal"] | {"schedule": "0 5-3 * * *"}),
)


@pytest.mark.parametrize("kind, check, spec", BEYOND_A_SCHEMA)
def test_what_a_schema_cannot_know_is_refused_later(proxy, kind, check, spec):
    assert refusal_by_kubernetes(proxy, an_object(kind, spec)) is None
    assert refusal_by(check, spec) is not None


def test_what_the_latest_release_stored_can_be_edited_and_deleted(api_server, proxy):
    kubectl = api_server.kubectl
    odd = scaled_at("cron(daily)", timeZone="+01:00") | {"resourcePolicy": {"Statement": []}}
    odd["tags"] = [{"key": "AWS:owners", "value": "ann, bob"}]
    overridden = {"source": {"backupArn": "one"}, "overrides": {"billingMode": "PROVISIONED"}}
    edits = (
        (
            table(odd),
            {"deletionProtectionEnabled": False, "tags": [*tagged("a")["tags"], *odd["tags"]]},
        ),
        (an_object("Rehearsal", SPECS["Rehearsal"] | {"schedule": "@daily"}), {"suspend": True}),
        (an_object("Restore", SPECS["Restore"] | overridden), {"cancel": True}),
    )

    def are_refused():
        return {refusal_by_kubernetes(proxy, body) is not None for body, _ in edits}

    with kubectl.namespace() as namespace:
        try:
            old = f"--filename={source(LATEST) / 'crds'}"
            kubectl("apply", "--server-side", "--force-conflicts", old)
            wait_for(lambda: are_refused() == {False} or None, "the old definitions count", 30)
            for body, _ in edits:
                held = body | {"metadata": {"name": "one", "finalizers": ["stator.dev/held"]}}
                proxy.write("POST", kind_of(body).path(namespace), held)
        finally:
            define_resources(kubectl)
        wait_for(lambda: are_refused() == {True} or None, "the new definitions count", 30)

        for body, edit in edits:
            words = f"{body['kind']}/one", f"--namespace={namespace}"
            kubectl("patch", *words, "--type=merge", "--patch", json.dumps({"spec": edit}))
            status = json.dumps({"status": {"observedGeneration": 2}})
            kubectl("patch", *words, "--subresource=status", "--type=merge", "--patch", status)
            kubectl("delete", *words, "--wait=false")
            kubectl("patch", *words, "--type=merge", '--patch={"metadata": {"finalizers": []}}')
            assert kubectl.items(body["kind"], words[1]) == []
