"""`stator local --zones 3`: which folders it takes, and what it tells its storage processes."""

from __future__ import annotations

import asyncio
import shutil
from types import SimpleNamespace

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.storage import node_identity
from stator_node.engine.supervisor.membership import Membership
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.interfaces import StorageFailed
from stator_node.processes import local_zones
from stator_node.processes.features import Features
from stator_node.processes.node_processes import folder_of
from stator_node.roles.role import CannotStart
from support.blackbox import ServerFailed, Start
from support.virtual_time import run


@pytest.mark.long
def test_three_zones_refuse_the_folder_of_one_process(start_stator: Start, tmp_path) -> None:
    start_stator().stop()
    with pytest.raises(ServerFailed, match=r"exit code 1:\n.*one process.*start without --zones 3"):
        start_stator("--zones", "3")
    assert not (tmp_path / "data" / "control").exists()


@pytest.mark.long
def test_a_folder_with_both_opens_both_ways(start_stator: Start, tmp_path) -> None:
    cluster = tmp_path / "cluster"
    start_stator("--zones", "3", data=cluster).stop()
    with pytest.raises(ServerFailed, match="start with --zones 3"):
        start_stator(data=cluster)
    start_stator().stop()
    shutil.copytree(cluster, tmp_path / "data", dirs_exist_ok=True)
    assert start_stator("--zones", "3").stop() == 0
    assert start_stator().stop() == 0


def test_the_nodes_folders_name_the_cluster_and_must_agree(tmp_path):
    def claim(number, cluster_id):
        (folder := folder_of(tmp_path, number)).mkdir()
        node_identity.take(folder, node_identity.NodeIdentity(cluster_id, "zone", "node"))

    given = parse(["local", "--zones=3", f"--folder={tmp_path}"]), SimpleNamespace(folder_id="new")
    assert local_zones._cluster_id(*given) == "new"
    claim(3, "old")
    assert local_zones._cluster_id(*given) == "old"
    claim(1, "other")
    with pytest.raises(CannotStart, match="several clusters: old, other"):
        local_zones._cluster_id(*given)


@pytest.mark.parametrize(
    "flags", ["", "--enforce-capacity --test-clock --disk-reserve=1Gi --ttl-round-seconds=0.5"]
)
def test_a_storage_process_understands_its_flags_as_they_were_meant(tmp_path, flags):
    local = parse(["local", "--zones=3", f"--folder={tmp_path}", *flags.split()])
    passed = local_zones.node_flags(local, Features(local))
    node = parse(["node", f"--folder={tmp_path}", "--cluster-id=c", "--zone=z", *passed])

    for name in ("enforce_capacity", "test_clock", "disk_reserve", "ttl_round_seconds"):
        assert getattr(node, name) == getattr(local, name), name


@pytest.mark.parametrize("back_at, given_up", [(9, "real"), (0.5, "empty"), (3, "empty")])
def test_the_node_that_is_out_of_its_directory_is_given_up_once_that_can_be_recorded(
    back_at, given_up
):
    def write(operations, **_):
        if asyncio.get_running_loop().time() < 2:
            raise StorageFailed("no quorum")
        writes.append(operations)

    async def story():
        back = {"zone-2": ("real", None)}
        asyncio.get_running_loop().call_later(back_at, started.update, back)
        await asyncio.wait_for(local_zones.give_up_displaced(membership, started), 6)

    writes, started = [], {"zone-1": ("other", None), "zone-2": ("empty", None)}
    zones = {"other": "zone-1", "real": "zone-2", "empty": "zone-2"}
    nodes = {name: SimpleNamespace(node_id=name, zone=zone) for name, zone in zones.items()}
    view = SimpleNamespace(nodes=nodes, meet=lambda _: None, join=lambda *_: None)
    membership = Membership(SupervisorRecord(), SimpleNamespace(write=write), view, None, None)
    with pytest.raises(TimeoutError):
        run(story())
    assert (membership.replaced, len(writes)) == ({given_up}, 2 if back_at == 3 else 1)
