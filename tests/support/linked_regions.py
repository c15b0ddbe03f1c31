"""Real processes that are Regions to each other, and a global table in them."""

from __future__ import annotations

from support.blackbox import AUTHORIZATION, REGION, free_port, wait_for


def regions_flag(*names, **ports):
    ports = {name: free_port() for name in names} | ports
    return "--regions=" + ",".join(f"{name}=127.0.0.1:{port}" for name, port in ports.items())


def signed_for(region):
    return {"Authorization": AUTHORIZATION.replace(REGION, region)}


def wait_for_replicas(connection, region, name, others):
    """Until the table is ACTIVE in `region`, with just these replicas, all ACTIVE."""

    def look():
        answer = connection.call("DescribeTable", {"TableName": name}, **signed_for(region))
        table = answer.body.get("Table", {})
        states = {each["RegionName"]: each["ReplicaStatus"] for each in table.get("Replicas", ())}
        is_active = table.get("TableStatus") == "ACTIVE"
        return table if is_active and states == dict.fromkeys(others, "ACTIVE") else None

    return wait_for(look, f"the replicas {others} of {name} in {region}", 60)
