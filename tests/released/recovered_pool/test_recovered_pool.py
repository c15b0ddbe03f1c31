"""A pool that a release has recovered goes on, and still keeps its lost nodes out."""

import shutil

import pytest

from released import answers, story
from released.deployments import Pool, nobody_at
from released.recovered_pool.recording import MARKED, TABLE, UNAWARE, lost_folder
from released.releases import WITH_KEPT_TABLES, WITH_QUORUM_RECOVERY, marks_of, unpack
from released.test_folders import records_of
from support.blackbox import ServerFailed

RECORDINGS = [
    *(pytest.param(each, "recovered-pool", marks=marks_of(each)) for each in WITH_QUORUM_RECOVERY),
    *(
        pytest.param(each, "recovered-pool-encrypted", marks=pytest.mark.thorough)
        for each in WITH_KEPT_TABLES
    ),
]


@pytest.mark.long
@pytest.mark.parametrize("release, name", RECORDINGS)
def test_it_serves_and_both_lost_directories_stay_excluded(release, name, tmp_path):
    expected = unpack(release, name, tmp_path)
    with nobody_at(expected["ports"]), Pool(tmp_path, expected["now"]) as pool:
        pool.start(None, *pool.key_flags())
        pool.settle()
        server = pool.server

        answers.assert_answered_alike(server, expected["exchanges"])
        assert expected["recoveries"]
        assert pool.steering.status()["recoveries"] == []  # None waits to be accepted.

        assert pool.pods.nodes[UNAWARE].stop() == 0
        shutil.rmtree(pool.node_folder(UNAWARE))
        lost_folder(pool, UNAWARE).rename(pool.node_folder(UNAWARE))
        with pytest.raises(ServerFailed, match="NodeExcluded"):
            pool.pods.start_node(UNAWARE, *pool.key_flags())

        answers.call(server, "PutItem", TableName=TABLE, Item=story.item(31))
        story.wait_until_done(server, [TABLE])
        last_image = lambda: records_of(server, TABLE)[-1][-1]["dynamodb"].get("NewImage")
        story.wait_until(lambda: last_image() == story.item(31), "the stream goes on")

        pool.kill()  # The mark must hold where nobody can tell the node.
        shutil.rmtree(pool.node_folder(MARKED))
        lost_folder(pool, MARKED).rename(pool.node_folder(MARKED))
        with pytest.raises(ServerFailed, match="NodeExcluded"):
            pool.pods.start_node(MARKED, *pool.key_flags())
