"""`stator status` as a process, against real servers that are well, unwell, frozen or gone."""

import json
import os
import signal
import subprocess
import sys
import time
from contextlib import closing

import pytest

from cluster.separate import ZONES, Pods, client_of, create_music
from stator_node.engine.object_store.keyring import make_keys
from support import service_clients
from support.access.access_policies import allow, document
from support.blackbox import ACCESS_KEY, SECRET, boto3_client, wait_for, wait_until_active
from support.machine.certificates import Authority

pytestmark = pytest.mark.long
SECONDS_MAX = 12  # It asks for six, and its start may be slow on a busy machine.


def stator(*words, key=(ACCESS_KEY, SECRET)):
    keys = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), key, strict=True))
    command, began = [sys.executable, "-m", "stator_node", *words], time.monotonic()
    ended = subprocess.run(
        command, env=os.environ | keys, capture_output=True, text=True, timeout=60, check=False
    )
    assert time.monotonic() - began < SECONDS_MAX
    return ended


def status(flag, **more):
    """Return the exit code, the details of each finding, and the parts that have answered."""
    ended = stator("status", "--json", flag, **more)
    assert ended.stderr == ""
    told = json.loads(ended.stdout)
    assert all(each["remedy"] for each in told["findings"])
    return ended.returncode, {it["name"]: it["details"] for it in told["findings"]}, told["parts"]


def lacks(flag):
    return [lack["name"] for lack in json.loads(stator("status", "--json", flag).stdout)["lacks"]]


def until(flag, code, *names):
    def look():
        found = status(flag)
        return found if found[0] == code and found[1].keys() >= {*names} else None

    return wait_for(look, f"exit code {code} with {names}", 60)


def test_one_process_that_is_well_then_frozen_then_gone(start_stator):
    server = start_stator()
    flag = f"--endpoint-url={server.url}"

    well = stator("status", flag)
    assert well.returncode == 0 and well.stdout.startswith(f"Stator at {server.url} is well.\n")
    assert lacks(flag) == ["ThreeZones", "Archive", "AccessKeys", "Tls", "Encryption"]
    assert "see `stator status`" in stator("cluster", "status", flag).stderr

    server.process.send_signal(signal.SIGSTOP)
    parts = "storage, archive, regions, triggers, checks, upgrade"
    assert status(flag) == (3, {"Unreachable": [f"{parts}: no answer within 5 seconds"]}, {})

    server.kill()
    code, found, _ = status(flag)
    assert code == 3 and "refused" in found["Unreachable"][0]


def test_three_zones_with_all_safeguards_lack_only_their_machines(start_stator, tmp_path):
    (tmp_path / "keys").write_text(f"{ACCESS_KEY} {SECRET}\n")
    (tmp_path / "keys").chmod(0o600)
    make_keys(tmp_path / "archive-keys")
    certificate, key = Authority(tmp_path, "pool").sign("own")
    start_stator(
        "--zones=3",
        f"--access-keys={tmp_path / 'keys'}",
        f"--https-certificate={certificate}",
        f"--https-key={key}",
        f"--encryption-key={tmp_path / 'key'}",
        f"--archive={(tmp_path / 'elsewhere').as_uri()}",
        f"--archive-keys={tmp_path / 'archive-keys'}",
    )

    assert lacks(f"--folder={tmp_path / 'data'}") == ["ThreeZones"]


def test_one_process_without_room_on_its_disk(start_stator):
    server = start_stator("--disk-reserve=900000Gi")

    until(f"--endpoint-url={server.url}", 1, "DiskFull")


@pytest.mark.parametrize("zones", [1, 3])
def test_a_table_whose_key_is_unavailable_is_a_problem(start_stator, tmp_path, zones):
    server = start_stator(f"--encryption-key={tmp_path / 'key'}", f"--zones={zones}")
    flag, key = f"--endpoint-url={server.url}", tmp_path / "key.music"
    make_keys(key)
    with closing(boto3_client(server.url)) as client:
        create_music(client)
        encrypted = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/music"}
        client.update_table(TableName="Music", SSESpecification=encrypted)
        wait_until_active(client, "Music")
    until(flag, 0)

    away = key.rename(tmp_path / "away")
    assert "Music" in until(flag, 1, "KeyAway")[1]["KeyAway"][0]

    away.rename(key)
    until(flag, 0)


def test_a_caller_sees_the_parts_that_a_policy_allows(start_stator, tmp_path):
    (keys := tmp_path / "keys").write_text(f"{ACCESS_KEY} {SECRET}\n")
    keys.chmod(0o600)
    server = start_stator(f"--access-keys={keys}")
    flag = f"--endpoint-url={server.url}"
    with closing(
        service_clients.client_of("iam", server.url, "query", key=ACCESS_KEY, secret=SECRET)
    ) as iam:
        iam.create_user(UserName="ada")
        policy = document(allow("dynamodb:StatorDescribePool"))
        iam.put_user_policy(UserName="ada", PolicyName="pool", PolicyDocument=policy)
        made = iam.create_access_key(UserName="ada")["AccessKey"]

    code, found, parts = status(flag, key=(made["AccessKeyId"], made["SecretAccessKey"]))
    assert (code, [*found]) == (3, ["Denied"]) and "storage" in parts and "archive" not in parts
    assert "dynamodb:StatorDescribeArchive" in " ".join(found["Denied"])

    code, found, parts = status(flag, key=(ACCESS_KEY, "wrong"))
    assert (code, [*found], parts) == (3, ["Denied"], {})


def test_three_zones_answer_alike_by_endpoint_and_by_folder(start_stator, tmp_path):
    server = start_stator("--zones=3")
    flags = f"--endpoint-url={server.url}", f"--folder={tmp_path / 'data'}"
    with closing(boto3_client(server.url)) as client:
        create_music(client)

    assert until(flags[0], 0) == until(flags[1], 0)
    by_endpoint, by_folder = (
        json.loads(stator("cluster", "status", "--output=json", each).stdout) for each in flags
    )
    for listed, member in [("nodes", "node_id"), ("nodes", "state"), ("partitions", "table")]:
        assert [it[member] for it in by_endpoint[listed]] == [
            it[member] for it in by_folder[listed]
        ]
    assert "\nMusic " in stator("cluster", "status", flags[0]).stdout


def test_a_pool_with_a_frozen_node_and_then_without_a_supervisor(tmp_path):
    pods = Pods(tmp_path)
    try:
        nodes = [pods.start_node(zone) for zone in ZONES]
        supervisor, gateway = pods.start_supervisor(), pods.start_gateway()
        flag, folder = f"--endpoint-url={gateway.url}", f"--folder={tmp_path / 'steering'}"
        with closing(client_of(gateway)) as client:
            create_music(client)
        assert until(flag, 0) == until(folder, 0)
        assert lacks(folder) == ["ThreeZones", "Archive", "AccessKeys", "Tls", "Encryption"]

        nodes[1].process.send_signal(signal.SIGSTOP)
        # If it led the table, that lacks a leader before it lacks a copy.
        wait_for(lambda: "Music" in str(status(flag)[1].get("ReplicasLacking")), "an election", 60)
        _, found, _ = until(flag, 1, "NodeSilent", "ReplicasLacking")
        assert ZONES[1] in found["NodeSilent"][0] and "Music" in found["ReplicasLacking"][0]
        nodes[1].process.send_signal(signal.SIGCONT)
        until(flag, 0)

        supervisor.process.send_signal(signal.SIGSTOP)
        assert [*until(flag, 3)[1]] == ["SupervisorSilent"]
        supervisor.kill()
        assert [*until(flag, 3)[1]] == ["SupervisorSilent"]
        assert "nobody answers at" in until(folder, 3)[1]["Unreachable"][0]
    finally:
        pods.end()
