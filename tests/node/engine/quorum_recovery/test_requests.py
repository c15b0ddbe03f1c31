"""Lost nodes that return together never serve again."""

import pytest

from simulation.quorum_recovery.recovery_world import TABLE, item_of, pool_of

pytestmark = pytest.mark.long


def test_a_majority_that_ran_on_behind_a_network_partition_stops_when_that_heals():
    with pool_of() as pool:
        pool.world.network.partition(("n1", "s1", "c1"), ("n2", "n3", "s2"))
        pool.run(8)
        pool.recover()
        pool.put("after")

        pool.world.network.heal()

        pool.until_excluded("n2", "n3")
        assert pool.scan() == ["after"]
        pool.until(lambda: sum(not it.leadership.ended.is_set() for it in pool.led) == 1)


@pytest.mark.parametrize("informed", ["n1", "s1"])
def test_one_restarted_process_that_knows_stops_them_for_good(informed):
    with pool_of() as pool:
        pool.lose("n2", "n3", "s2")
        pool.recover()
        pool.until(lambda: pool.plan()["LastRecovery"]["State"] == "FINISHED")
        pool.world.nodes["s1"].kill()
        pool.stop("n1", "c1")

        pool.start("n2", "n3", informed)
        # A supervisor's first look at the seeds only shows it whose pool they are.
        pool.until_excluded("n2", "n3", seconds=4 if informed == "s1" else 3)

        pool.stop(informed)
        pool.start("n2", "n3", "c1", "s2")
        pool.until_excluded("n2", "n3")
        assert "ServiceUnavailable" in pool.error_of("PutItem", TableName=TABLE, Item=item_of("x"))
