"""The cache of a real process beside the other features: policies, audit, keys, Regions."""

import socket
from contextlib import ExitStack

import pytest

from stator_node.engine.object_store.keyring import make_keys
from support import blackbox
from support.access.access_policies import allow, deny, document, only_keys
from support.access.audits import records_in
from support.blackbox import ServerFailed, wait_for
from support.global_tables.two_regions import ANN, HERE, THERE, Client, endpoint, two_regions
from support.linked_regions import wait_for_replicas

pytestmark = pytest.mark.long

ADMINISTRATOR = blackbox.ACCESS_KEY, blackbox.SECRET
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


def get(client, name="a", table="Music", **more):
    asked = {"Key": {"pk": {"S": name}}, "ReturnConsumedCapacity": "TOTAL"}
    return client("GetItem", TableName=table, **asked, **more)


def kept(read):
    """The answer, once it is a hit."""

    def look():
        answer = read()
        return answer if answer.get("ConsumedCapacity", {}).get("CapacityUnits") == 0 else None

    return wait_for(look, "a hit")


def is_refused(read, words):
    return wait_for(lambda: words in read().get("Error", "") or None, words, 20)


@pytest.fixture(scope="module", params=[1, 3], ids=["one process", "three zones"])
def site(request, tmp_path_factory):
    """With `cached`, the administrator's client of the cache."""
    folder = tmp_path_factory.mktemp("cached")
    flags = "--cache-port=0", f"--zones={request.param}", f"--encryption-key={folder / 'key'}"
    flags += "--audit=-", "--audit-data=reads", f"--region={HERE}", "--enforce-capacity"
    with endpoint(folder, *flags) as made, ExitStack() as stack:
        made.client_of = lambda key: Client(made.server.cache_url, HERE, key, stack)
        made.cached = made.client_of(ADMINISTRATOR)
        made.arn = made.cached.create("Music")["TableArn"]
        made.cached.surely("PutItem", TableName="Music", Item={"pk": {"S": "a"}, "pay": {"N": "1"}})
        yield made


def test_a_hit_is_judged_by_the_callers_own_rights_down_to_the_attribute(site):
    ann = site.client_of(site.ann[HERE]._key)
    scan = lambda client: client("Scan", TableName="Music", ReturnConsumedCapacity="TOTAL")
    for read in (get, lambda client: get(client, "b"), scan):
        kept(lambda read=read: read(site.cached))
    only_pk = {"ForAllValues:StringEquals": {"dynamodb:Attributes": ["pk"]}}
    never_pay = {"ForAnyValue:StringEquals": {"dynamodb:Attributes": "pay"}}

    assert "AccessDenied" in get(ann)["Error"]
    site.grant_only(allow("dynamodb:GetItem", Condition=only_keys("a")))
    assert kept(lambda: get(ann))["Item"]["pay"] == {"N": "1"}
    assert "AccessDenied" in get(ann, "b")["Error"] and "AccessDenied" in scan(ann)["Error"]

    site.grant_only(allow(Condition=only_pk), deny(Condition=never_pay))
    is_refused(lambda: get(ann, ProjectionExpression="pay"), "explicit deny")
    assert get(ann, ProjectionExpression="pk")["Item"] == {"pk": {"S": "a"}}

    denial = document(deny("dynamodb:GetItem", Principal={"AWS": ANN}))
    site.cached.surely("PutResourcePolicy", ResourceArn=site.arn, Policy=denial)
    is_refused(lambda: get(ann, ProjectionExpression="pk"), "resource-based policy")


def test_each_hit_is_on_record(site):
    site.cached.create("Audited")
    kept(lambda: get(site.cached, table="Audited"))

    site.cached.surely("Scan", TableName="Audited")
    site.cached.surely("Scan", TableName="Audited")

    def both():
        found = records_in(site.server.written, eventName="Scan")
        return sum(it["requestParameters"]["tableName"] == "Audited" for it in found) == 2 or None

    wait_for(both, "two records", 20)


@pytest.mark.parametrize("site", [1], indirect=True)  # An election would end the entry.
def test_hits_go_on_where_the_tables_units_are_used_up(site):
    units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 1000}
    site.cached.create("Small", BillingMode="PROVISIONED", ProvisionedThroughput=units)
    item = {"pk": {"S": "a"}, "text": {"S": "x" * 400_000}}
    site.cached.surely("PutItem", TableName="Small", Item=item)
    kept(lambda: get(site.cached, table="Small"))

    is_refused(lambda: get(site.cached, table="Small", ConsistentRead=True), "Throughput")

    assert get(site.cached, table="Small")["Item"] == item


def test_nothing_is_served_of_a_table_whose_key_is_away(site):
    make_keys(key := site.server.folder / "key.orders")
    sse = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/orders"}
    site.cached.create("Orders", SSESpecification=sse)
    scan = lambda: site.cached("Scan", TableName="Orders", ReturnConsumedCapacity="TOTAL")
    reads = scan, lambda: get(site.cached, table="Orders")
    for read in reads:
        kept(read)

    key.write_bytes(b"")

    for read in reads:
        is_refused(read, "KMS key disabled")


def test_a_write_in_another_region_is_seen(tmp_path):
    with two_regions(tmp_path, "--cache-port=0") as (here, there), ExitStack() as stack:
        cached, writer = (
            Client(there.server.cache_url, THERE, ADMINISTRATOR, stack),
            here.admin[HERE],
        )
        writer.create("Music", StreamSpecification=STREAM)
        replica = {"Create": {"RegionName": THERE}}
        writer.surely("UpdateTable", TableName="Music", ReplicaUpdates=[replica])
        connection = blackbox.Connection(there.server.url)
        stack.callback(connection.close)
        wait_for_replicas(connection, THERE, "Music", [HERE])
        assert "Item" not in kept(lambda: get(cached))

        writer.surely("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
        wait_for(lambda: get(there.admin[THERE]).get("Item"), "the item in the other Region")

        assert get(cached)["Item"] == {"pk": {"S": "a"}}


@pytest.mark.parametrize("flag", ["--cache-port", "--dax-port"])
def test_a_port_that_is_taken_is_said_with_its_flag(start_stator, flag):
    with socket.create_server(("127.0.0.1", 0)) as taken, pytest.raises(ServerFailed, match=flag):
        start_stator(f"{flag}={taken.getsockname()[1]}")
