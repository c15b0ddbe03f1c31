"""Every operation that is served, by name, by ARN, by another Region's ARN and forwarded.

The requests are generated, so an operation that a Deny does not stop fails here when it is added.
An exception must be listed, with AWS's reason.
"""

import re
from functools import partial

import pytest

from support.access.access_policies import allow, deny, document
from support.access.every_request import OPERATIONS, request_for, values_for
from support.blackbox import wait_for
from support.global_tables.two_regions import (
    ANN,
    HERE,
    THERE,
    arn_of,
    endpoint,
    is_denied,
    two_regions,
)

pytestmark = pytest.mark.long

NAME = "Secrets"
# Nobody can be denied these. A role's trust policy decides the first two.
FREE = {"DescribeEndpoints", *(each for each in OPERATIONS if each.startswith("sts:"))}
JUDGED = [each for each in OPERATIONS if each not in FREE]
# AWS evaluates these on `*`: they list what there is, or read metrics.
ON_STAR = re.compile(
    r"DescribeLimits|List(GlobalTables|ContributorInsights)|Stator(DescribeArchive|ExplainAccess)"
    r"|StatorDescribePool|Stator.*(Upgrade|LogLevel)|Stator.*Quorum.*|ListBulkOperations"
    r"|application-autoscaling:Describe.*|monitoring:(GetMetric.*|ListMetrics)"
    r"|monitoring:Describe(AlarmsForMetric|InsightRules)|iam:SimulateCustomPolicy"
    r"|lambda:List(EventSourceMappings|Functions)|dax:.*(Groups?|Parameters|Events)"
    r"|StatorTakeOverArchive"
    r"|iam:List(Users|Groups|Roles|Policies|OpenIDConnectProviders|VirtualMFADevices)"
)
ON_A_RESOURCE = [each for each in JUDGED if not ON_STAR.fullmatch(each)]
# A Deny of a table does not hide that it, or the global table of its name, exists.
# Nor does it stop the restore of a whole pool, which names no table and replaces none. That is
# judged on `table/*` and on the account's users, so its caller could lift the Deny as well.
# Dead letters are named by a trigger's UUID: triggers/test_api.py denies their table.
BESIDE_TABLES = (
    "ListTables",
    "DescribeGlobalTable",
    "DescribeGlobalTableSettings",
    "StatorRestoreAll",
    *(each for each in OPERATIONS if each.endswith("DeadLetters")),
)
OF_TABLES = [
    each
    for each in ON_A_RESOURCE
    if each not in BESIDE_TABLES
    and (":" not in each or re.match(r"application-autoscaling:(?!.*Tag|Untag)", each))
]
# A table's own policy is not that of what is made from it, nor of a new table of its name.
# Nor is it that of an index that the table lacks: vectors/test_with_other_features.py has one.
UNDER_ITS_POLICY = [
    each
    for each in OF_TABLES
    if not re.search("(?<!Create)Backup$|Stream(?!ing)|Shard|Records|Describe..port|^Import", each)
    and each not in ("CreateTable", "ListBackups", "SearchVectors")
]
RESTORES = ("RestoreTableFromBackup", "RestoreTableToPointInTime", "StatorRestore")


def furnish(client):
    """A table with all that operations name. Returns those members."""
    table = client.create(
        NAME,
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        BillingMode="PROVISIONED",
        ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
    )
    client.surely("PutItem", TableName=NAME, Item={"pk": {"S": "a"}})
    stream = {"StreamArn": table["LatestStreamArn"]}
    shard = client.surely("DescribeStream", **stream)["StreamDescription"]["Shards"][0]
    stream["ShardId"] = shard["ShardId"]
    position = client.surely("GetShardIterator", **stream, ShardIteratorType="TRIM_HORIZON")
    backup = client.surely("CreateBackup", TableName=NAME, BackupName="one")["BackupDetails"]
    arn = table["TableArn"]
    known = {"TableArn": arn, "BackupArn": backup["BackupArn"], **stream}
    register = "application-autoscaling:RegisterScalableTarget"
    target = request_for(register, values_for(NAME, known)) | {"MinCapacity": 5, "MaxCapacity": 9}
    return known | {
        "ShardIterator": position["ShardIterator"],
        "application-autoscaling": client.surely(register, **target)["ScalableTargetARN"],
        "cloudwatch": arn.replace("dynamodb", "cloudwatch").replace("table/", "alarm:"),
    }


@pytest.fixture(scope="module")
def regions(tmp_path_factory):
    """Both have a plain table of one name. The other Region has three zones."""
    flags = "--zones=3", "--keep-deleted-seconds=600"
    with two_regions(tmp_path_factory.mktemp("regions"), *flags) as (here, there):
        here.known = {HERE: furnish(here.admin[HERE]), THERE: furnish(there.admin[THERE])}
        yield here, there


def served(client, operations, table, known, stops=is_denied):
    """The answers to those that are not stopped."""
    values = values_for(table, known)
    answers = {each: client(each, **request_for(each, values)) for each in operations}
    return {name: str(answer)[:200] for name, answer in answers.items() if not stops(answer)}


def forms(region, form):
    return NAME if form == "name" else arn_of(region, NAME)


@pytest.mark.parametrize("region", [HERE, THERE], ids=["at the endpoint", "forwarded"])
def test_a_deny_of_everything_stops_every_operation(regions, region):
    here, _ = regions
    here.grant(deny())

    assert served(here.ann[region], JUDGED, NAME, here.known[region]) == {}


@pytest.mark.parametrize("region", [HERE, THERE], ids=["at the endpoint", "forwarded"])
def test_every_operation_has_its_resource(regions, region):
    here, _ = regions
    here.grant(deny(resource="arn:aws:*:*:*:?*"))

    assert served(here.ann[region], ON_A_RESOURCE, NAME, here.known[region]) == {}


@pytest.mark.parametrize("form", ["name", "ARN"])
@pytest.mark.parametrize("region", [HERE, THERE], ids=["at the endpoint", "forwarded"])
def test_a_deny_of_a_table_stops_every_operation_on_it(regions, region, form):
    here, _ = regions
    here.grant(deny(resource=[arn_of(region, NAME), arn_of(region, f"{NAME}/*")]))

    operations = [each for each in OF_TABLES if (each, form) != ("ListStreams", "ARN")]  # no ARN

    assert served(here.ann[region], operations, forms(region, form), here.known[region]) == {}


@pytest.mark.parametrize("form", ["name", "ARN"])
@pytest.mark.parametrize("region", [HERE, THERE], ids=["at the endpoint", "forwarded"])
def test_the_policy_of_a_table_stops_every_operation_on_it(regions, region, form):
    here, there = regions
    owner = (here if region == HERE else there).admin[region]
    policy = document(deny(resource=arn_of(region, NAME), Principal={"AWS": ANN}))
    owner.surely("PutResourcePolicy", ResourceArn=arn_of(region, NAME), Policy=policy)
    here.grant()
    try:
        found = served(here.ann[region], UNDER_ITS_POLICY, forms(region, form), here.known[region])
    finally:
        owner.surely("DeleteResourcePolicy", ResourceArn=arn_of(region, NAME))

    assert found == {}


def test_a_deny_of_a_region_stops_every_operation_that_is_forwarded_to_it(regions):
    here, _ = regions
    here.grant(deny(Condition={"StringEquals": {"aws:RequestedRegion": THERE}}))
    regional = [each for each in JUDGED if not re.match("iam:|StatorExplainAccess", each)]

    assert served(here.ann[THERE], regional, NAME, here.known[THERE]) == {}


@pytest.mark.parametrize("region", [HERE, THERE], ids=["at the endpoint", "forwarded"])
def test_what_tells_of_every_table_is_stopped_by_a_deny_of_one(regions, region):
    here, _ = regions
    here.grant(deny(resource=arn_of(region, NAME)))
    own = [each for each in OF_TABLES if re.match("Stator(List|Estimate|.*Replication)", each)]
    own.remove("StatorListDeletedTables")  # It tells of no living table. See the next test.

    assert [each for each in own if not is_denied(here.ann[region](each))] == []


def test_a_kept_tables_policy_stops_forwarded_operations_beside_a_living_namesake(regions):
    here, there = regions
    admin, policy = there.admin[THERE], document(deny(Principal={"AWS": ANN}))
    admin.create("Kept", ResourcePolicy=policy)
    admin.surely("DeleteTable", TableName="Kept")
    wait_for(
        lambda: admin.surely("StatorListDeletedTables")["DeletedTables"] or None, "the deletion"
    )
    admin.create("Kept")
    here.grant()

    operations = "StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable"
    assert served(here.ann[THERE], operations, "Kept", here.known[THERE]) == {}
    assert is_denied(here.ann[THERE]("StatorListDeletedTables"))


def named_by_arn(known):
    """The operations whose request has an ARN of the table, where that is given for its name."""
    values = values_for(known["TableArn"], known)
    with_arns = (it for it in OPERATIONS if known["TableArn"] in str(request_for(it, values)))
    return [each for each in (*with_arns, "GetRecords") if each not in RESTORES]


@pytest.mark.parametrize(
    "region, other", [(HERE, THERE), (THERE, HERE)], ids=["endpoint", "forwarded"]
)
def test_no_operation_takes_another_regions_arn_for_the_table_here(regions, region, other):
    here, _ = regions
    known, admin = here.known[other], here.admin[region]
    before = admin.rested(NAME), admin.surely("Scan", TableName=NAME)

    def is_refused(answer):
        said = answer.get("Error", "").lower()
        return re.search(r"not ?found|invalid (aws region|tablearn|resource|stream|shard)", said)

    assert served(admin, named_by_arn(known), known["TableArn"], known, is_refused) == {}
    assert (admin.rested(NAME)["TableId"], admin("Scan", TableName=NAME)) == (
        before[0]["TableId"],
        before[1],
    )


def test_no_operation_takes_another_accounts_arn_for_the_table_here(regions):
    here, _ = regions
    arn = arn_of(HERE, NAME).replace("111122223333", "999999999999")
    known = here.known[HERE] | {"TableArn": arn}
    operations = [each for each in named_by_arn(known) if each != "GetRecords"]

    def is_refused(answer):
        return re.search("AccessDenied|NotFound|Stream not found", answer.get("Error", ""))

    assert served(here.admin[HERE], operations, arn, known, is_refused) == {}


def test_a_restore_from_another_region_is_stopped_by_a_deny_of_its_source(regions):
    here, _ = regions
    here.grant(deny(resource=[arn_of(THERE, NAME), arn_of(THERE, f"{NAME}/*")]))

    assert served(here.ann[HERE], RESTORES, arn_of(THERE, NAME), here.known[THERE]) == {}


def check_that_tags_need_an_allow(strict):
    register = "application-autoscaling:RegisterScalableTarget"
    target = {"ServiceNamespace": "dynamodb", "ResourceId": f"table/{NAME}", "Tags": {"a": "b"}}
    target["ScalableDimension"] = "dynamodb:table:ReadCapacityUnits"
    for action, is_enough in ((register, False), ("application-autoscaling:*", True)):
        strict.grant_only(allow("dynamodb:*"), allow(action))
        answer = strict.ann[THERE](register, **target)
        assert ("AccessDenied" in answer.get("Error", "")) != is_enough


def test_with_strict_no_arn_reaches_the_table_of_another_region(tmp_path):
    with endpoint(tmp_path, "--strict", "--table-delay-seconds=0") as strict:
        check_that_tags_need_an_allow(strict)
        strict.admin[THERE].create(NAME)
        arn, admin = arn_of(HERE, NAME), strict.admin[HERE]
        own = [each for each in UNDER_ITS_POLICY if each.startswith("Stator")]
        known = {"TableArn": arn}
        operations = {*named_by_arn(known), *own, *RESTORES[1:]} - {"GetRecords"}

        def is_refused(answer):
            return re.search("NotFound|Invalid|exists in Region", answer.get("Error", ""))

        assert served(admin, operations, arn, known, is_refused) == {}


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """All Regions are one. Its own is THERE, and the table is gone."""
    with endpoint(tmp_path_factory.mktemp("one")) as server:
        server.known = furnish(server.admin[THERE])
        server.admin[THERE].surely("DeleteTable", TableName=NAME)
        wait_for(
            lambda: "Error" in server.admin[THERE]("DescribeTable", TableName=NAME) or None,
            "the deletion",
        )
        kept = partial(server.admin[THERE].surely, "StatorListDeletedTables")
        wait_for(lambda: not kept()["DeletedTables"] or None, "the collection")
        yield server


@pytest.mark.parametrize("signed", [HERE, THERE, "ap-south-1"])
@pytest.mark.parametrize("written", [HERE, THERE, "eu-*"])
def test_where_regions_are_one_no_signature_passes_a_deny(one, written, signed):
    one.grant(deny(resource=f"arn:aws:*:{written}:*:*"))
    # These name something that has its Region, or has none.
    exact = re.compile(
        "Backup$|Stream$|Shard|Records|Describe..port|iam:|GlobalTable(Settings)?$|scaling:.*[Tt]ag"
        "|CreateEventSourceMapping"
    )
    operations = [each for each in ON_A_RESOURCE if not exact.search(each)]

    assert served(one.ann[signed], operations, NAME, one.known) == {}


@pytest.mark.parametrize("signed", [HERE, "ap-south-1"])
def test_where_regions_are_one_no_signature_passes_a_deny_of_the_servers_region(one, signed):
    one.grant(deny(Condition={"StringEquals": {"aws:RequestedRegion": THERE}}))

    assert served(one.ann[signed], JUDGED, NAME, one.known) == {}


def test_a_kinesis_destination_is_that_of_the_signed_regions_table(regions):
    here, there = regions
    stream = f"arn:aws:kinesis:{THERE}:111122223333:stream/changes"
    here.admin[THERE].surely("EnableKinesisStreamingDestination", TableName=NAME, StreamArn=stream)
    here.grant(deny("kinesis:PutRecords", stream))

    own, other = (
        each.surely("DescribeKinesisStreamingDestination", TableName=NAME)
        for each in (here.admin[HERE], there.admin[THERE])
    )
    assert stream in str(other) and stream not in str(own)
    for client in here.ann.values():
        assert is_denied(
            client("EnableKinesisStreamingDestination", TableName=NAME, StreamArn=stream)
        )
