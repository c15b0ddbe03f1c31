"""--accept-empty gives up only the tables that the confirmed plan has left out."""

import pytest

from simulation.product.steps.tables import OWN_KEY
from simulation.product.stories import KEYS
from simulation.quorum_recovery import losing

pytestmark = pytest.mark.long
follow = losing.follow


def test_a_key_that_goes_away_after_the_confirmation_is_waited_for(follow):
    async def story(pool):
        def set_outage(share):
            pool.region.outside.failing["key"] = share
            pool.region.outside.write_keys()

        await pool.create(SSESpecification=OWN_KEY)
        survivor, *lost = pool.holders("Music")
        await pool.planned()  # By now the table's data keys depend on its own key.
        pool.lose(lost)
        plan_id = await pool.confirm(zones=(), AcceptEmpty=True)
        set_outage(1)
        survivor.crash()
        pool.add_nodes(("z1", "z2", "z3"))

        await pool.until_state(plan_id, "COPYING", "lack its encryption key")

        set_outage(0)
        await pool.until_state(plan_id, "RECOVERED")
        await pool.until_joined()
        assert await pool.keys() == KEYS

    follow(story, losing.POOL, features=("encryption",))
