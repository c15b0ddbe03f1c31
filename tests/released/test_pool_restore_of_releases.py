"""The second release archived no control records: `restore --all` brings back the tables."""

import json

import pytest

from cluster.archived import Archived
from released import story
from released.features import CLUSTER
from released.releases import SECOND, unpack
from support.blackbox import Stator


@pytest.mark.long
@pytest.mark.thorough
def test_its_table_with_recovery_comes_back_with_its_settings(tmp_path):
    _, source, items = unpack(SECOND, "features", tmp_path)["regions"][CLUSTER]["restores"][1]
    lost = tmp_path / CLUSTER
    archive = f"--archive={(lost / 'data/archive').as_uri()}", f"--archive-keys={lost}/key-archive"
    server = Stator(tmp_path, *archive, f"--encryption-key={lost}/key")
    try:
        pool, time = Archived(server.start(), None), source["RestoreDateTime"]
        latest = pool.command("archive", "restore", "--all", "--dry-run", "--output=json")
        assert json.loads(latest.out)["RestoreDateTime"] > time
        said = pool.command("archive", "restore", "--all", "--time", time)

        assert (said.code, "has no control records" in said.out) == (0, True), said
        assert (pool.tables(), story.items(server, "Orders")) == (["Orders"], items)
        table = pool.call("DescribeTable", TableName="Orders")["Table"]
        assert table["StreamSpecification"]["StreamEnabled"]
        assert pool.call("GetResourcePolicy", ResourceArn=table["TableArn"])["Policy"]
    finally:
        server.kill()
