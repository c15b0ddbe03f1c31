"""--accept-empty gives up only the tables that the confirmed plan has left out."""

import pytest

from simulation.product.client import Refused
from simulation.product.steps.tables import OWN_KEY
from simulation.product.stories import KEYS
from simulation.quorum_recovery import losing

pytestmark = pytest.mark.long
follow = losing.follow


def set_outage(pool, share):
    pool.region.outside.failing["key"] = share
    pool.region.outside.write_keys()


def test_a_table_is_left_out_only_by_a_plan_that_says_so_and_the_result_names_it(follow):
    async def story(pool):
        await pool.create(SSESpecification=OWN_KEY)
        await pool.create("Other")
        survivor, *lost = pool.holders("Music")
        await pool.planned()
        pool.lose(lost)
        shown = await pool.planned(AcceptEmpty=True)
        set_outage(pool, 1)
        survivor.crash()
        await pool.planned()

        with pytest.raises(Refused, match="not the current plan"):
            await pool.ask("StatorRecoverQuorum", PlanId=shown["PlanId"], AcceptEmpty=True)
        result = await pool.recover(AcceptEmpty=True)

        assert [note for note in result["Notes"] if note.startswith("Music: it is left out")]

    follow(story, losing.POOL, features=("encryption",))


def test_a_key_that_goes_away_after_the_confirmation_is_waited_for(follow):
    async def story(pool):
        await pool.create(SSESpecification=OWN_KEY)
        survivor, *lost = pool.holders("Music")
        await pool.planned()  # By now the table's data keys depend on its own key.
        pool.lose(lost)
        plan_id = await pool.confirm(zones=(), AcceptEmpty=True)
        set_outage(pool, 1)
        survivor.crash()
        pool.add_nodes(("z1", "z2", "z3"))

        await pool.until_state(plan_id, "COPYING", "lack its encryption key")

        set_outage(pool, 0)
        await pool.until_state(plan_id, "RECOVERED")
        await pool.until_joined()
        assert await pool.keys() == KEYS

    follow(story, losing.POOL, features=("encryption",))
