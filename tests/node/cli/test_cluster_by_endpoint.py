"""`stator cluster` through an endpoint follows every page, and sends only what was given."""

from node.cli.status.sample_answers import POOL, problem
from stator_node.cli.cluster import status_tables
from stator_node.cli.cluster_by_endpoint import ask
from stator_node.cli.commands import parse

REPLICA = {"NodeId": "na", "Zone": "a", "Leads": True, "Learns": False, "Lag": 0}
SIZES = {"ItemCount": 7, "SizeBytes": 0, "OperationsPerSecond": 0, "Replicas": [REPLICA]}


def asked(words, call):
    return ask(call, parse(["cluster", *words.split(), "--endpoint-url=http://given"]))


def test_the_status_has_the_partitions_of_every_page():
    def call(_, members):
        offset, table = members.get("Offset", 0), members.get("TableName")
        partition = {"PartitionId": offset, "Name": table, "FromHash": f"{offset:016x}"} | SIZES
        page = {"Tables": [{"TableName": f"T{offset}"}], "Partitions": [partition]}
        pool = POOL | {"Nodes": [], "Reasons": [], "Problems": [problem("DiskSlow")]}
        pool |= {"Moves": [], "UnderReplicatedSeconds": None}
        return pool | page | ({} if offset else {"NextOffset": 50})

    status = asked("status", call)

    listed = [(each["table"], each["partition_id"]) for each in status["partitions"]]
    assert listed == [("T0", 0), ("T0", 50), ("T50", 0), ("T50", 50)]
    text = " ".join(status_tables(status | {"cluster_id": "c"}).split())
    assert "DiskSlow at storage pod pod-a" in text and "T50 50 0000000000000032 na a (0) 7" in text


def test_hot_and_backups_are_the_operations_of_their_twins():
    def echo(*request):
        return request

    assert asked("hot Music --top 3", echo) == (
        "StatorListHotKeys",
        {"TableName": "Music", "Limit": 3},
    )
    assert asked("backups", echo) == ("StatorListArchive", {})
