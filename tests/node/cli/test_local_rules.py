"""What `stator local --strict` asks of tables' changes, through boto3."""

import time

import pytest

from stator_node.cli import commands
from support.api.strict_server import AWAY, HOME, QUICK, STRICT, refusal, serving
from support.table_bodies import DAY, HOUR, attributes, create_body, index

EXCEEDED = "LimitExceededException: Subscriber limit exceeded: "
RARE = "STANDARD_INFREQUENT_ACCESS"
CLASS_REFUSAL = f"{EXCEEDED}Updates to TableClass are limited to 2 times in 30 day(s)."


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("strict"), *QUICK) as running:
        yield running


def provisioned(read, write=1):
    units = {"ReadCapacityUnits": read, "WriteCapacityUnits": write}
    return {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units}


def ttl(enabled):
    return {"TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": "expires"}}


@pytest.mark.parametrize(
    "words, seconds",
    [("", 0), ("--zones 3", 0.02), ("--strict", 1), ("--strict --table-delay-seconds 0.02", 0.02)],
)
def test_the_delay_is_a_second_unless_it_is_given(words, seconds):
    assert commands.parse(["local", *words.split()]).table_delay_seconds == seconds


def test_time_to_live_is_switched_once_an_hour(server):
    server.create("expiring")
    switch = server.client().update_time_to_live
    switch(TableName="expiring", **ttl(True))
    server.advance(HOUR - 100)

    assert refusal(switch, TableName="expiring", **ttl(False)) == (
        "ValidationException: Time to live has been modified multiple times within a fixed interval"
    )
    server.advance(100)
    switch(TableName="expiring", **ttl(False))


def test_the_class_changes_twice_in_thirty_days(server):
    server.create("classy")
    for each in ("STANDARD", RARE, RARE, "STANDARD"):  # Two of these change nothing.
        server.update("classy", TableClass=each)
    server.advance(29 * DAY)

    assert refusal(server.update, "classy", TableClass=RARE) == CLASS_REFUSAL
    server.advance(DAY)
    assert server.update("classy", TableClass=RARE)["TableClassSummary"]["TableClass"] == RARE


def test_encryption_changes_four_times_and_then_every_six_hours(server):
    server.create("secret")
    for enabled in (True, False, True, False):
        server.update("secret", SSESpecification={"Enabled": enabled})

    said = refusal(server.update, "secret", SSESpecification={"Enabled": True})
    assert said.startswith(f"{EXCEEDED}Encryption mode changes are limited in the 24h window")
    server.advance(6 * HOUR)
    server.update("secret", SSESpecification={"Enabled": True})
    assert "today: 5." in refusal(server.update, "secret", SSESpecification={"Enabled": False})


def test_a_table_goes_on_demand_four_times_a_day(server):
    server.create("billed", **provisioned(1))
    for _ in range(4):
        server.update("billed", BillingMode="PAY_PER_REQUEST")
        server.update("billed", **provisioned(1))

    said = refusal(server.update, "billed", BillingMode="PAY_PER_REQUEST")
    assert said.startswith(f"{EXCEEDED}Update to PayPerRequest mode are limited to 4 times in 1 ")
    server.advance(DAY)
    server.update("billed", BillingMode="PAY_PER_REQUEST")


def test_deletion_protection_rests_fifteen_seconds(server):
    server.create("guarded")
    server.update("guarded", DeletionProtectionEnabled=True)

    said = refusal(server.update, "guarded", DeletionProtectionEnabled=False)
    assert said.startswith("ThrottlingException: Deletion protection setting for table guarded ")
    server.advance(15)
    server.update("guarded", DeletionProtectionEnabled=False)


def test_units_are_held_to_the_quotas_of_a_table_and_of_the_account_in_a_region(server):
    assert refusal(server.create, "large", AWAY, **provisioned(40_001)).startswith(
        "LimitExceededException: The requested ReadCapacityUnits, 40001, is above the per table "
        f"maximum for the account in {AWAY}. Per table maximum: 40000. "
    )
    for name, units in (("large", 40_000), ("second", 39_999), ("third", 1)):
        server.create(name, AWAY, **provisioned(units))
    more = {"ProvisionedThroughput": {"ReadCapacityUnits": 2, "WriteCapacityUnits": 1}}
    update = server.client(AWAY).update_table

    for said in (
        refusal(server.create, "fourth", AWAY, **provisioned(1)),
        refusal(update, TableName="third", **more),
    ):
        assert f"in {AWAY}. Current ReadCapacityUnits reserved by the account: 80000." in said
    server.create("fourth", HOME, **provisioned(1))


def test_the_item_count_is_up_to_six_hours_old(server):
    server.create("counted")

    def count_with(key):
        server.client().put_item(TableName="counted", Item={"pk": {"S": key}})
        return server.rested("counted")["ItemCount"]

    assert count_with("a") == 0
    server.advance(6 * HOUR)
    assert (count_with("b"), count_with("c")) == (2, 2)
    server.advance(6 * HOUR)
    assert count_with("d") == 4


@pytest.mark.long
def test_250_tables_with_indexes_are_made_at_a_time(tmp_path):
    indexed = {
        "AttributeDefinitions": attributes(pk="S", a="S"),
        "GlobalSecondaryIndexes": [index("by-a", "a")],
    }
    with serving(tmp_path, *STRICT, "--table-delay-seconds", "600", "--no-sync") as server:
        create = server.client().create_table
        for number in range(250):
            create(**create_body(TableName=f"table{number}", **indexed))

        assert refusal(create, **create_body(**indexed)).startswith(f"{EXCEEDED}Only 250 tables ")
        create(**create_body())


@pytest.mark.long
@pytest.mark.parametrize("zones", ["1", "3"])
def test_a_table_has_no_items_during_its_delay(tmp_path, zones):
    with serving(tmp_path, "--table-delay-seconds=600", "--zones", zones) as server:
        client = server.client()
        client.create_table(**create_body())
        until = time.monotonic() + 2  # much longer than partitions take to be made

        while time.monotonic() < until:
            assert "not found" in refusal(client.scan, TableName="Music")
            time.sleep(0.1)


@pytest.mark.long
@pytest.mark.parametrize("zones", ["1", "3"])
def test_a_table_is_seen_creating_and_its_history_outlives_a_kill(tmp_path, zones):
    with serving(tmp_path, *STRICT, "--zones", zones) as server:
        client, begun = server.client(), time.monotonic()
        client.create_table(**create_body())
        seen = client.describe_table(TableName="Music")["Table"]["TableStatus"]
        assert seen == "CREATING" or time.monotonic() - begun >= 1  # on a machine that stood still
        server.rested("Music")
        assert time.monotonic() - begun >= 1
        server.update("Music", TableClass=RARE)
        client.update_time_to_live(TableName="Music", **ttl(True))
        client.update_table(TableName="Music", TableClass="STANDARD")
        server.process.kill()

    with serving(tmp_path, *QUICK, "--zones", zones) as server:
        arn, client = server.rested("Music")["TableArn"], server.client()

        assert refusal(server.update, "Music", TableClass=RARE) == CLASS_REFUSAL
        assert "interval" in refusal(client.update_time_to_live, TableName="Music", **ttl(False))
        assert client.list_tags_of_resource(ResourceArn=arn)["Tags"] == []
        assert server.client(AWAY).list_tables()["TableNames"] == []
