"""A scalable target with a policy, for the tests of auto scaling's decisions."""

from datetime import UTC

from stator_core.features.capacity.scaling.targets import Given, Key, Policy, Target, Tracking
from support.table_bodies import ACCOUNT, NOW, REGION, active, provisioned_body

TABLE = active(provisioned_body())
KEY = Key("Music", "", "read")
GIVEN = Given(NOW, lambda: "new", lambda _: UTC)
POLICY = Policy(Tracking("track", 70), "old", 0)
TARGET = Target(KEY, "old", REGION, ACCOUNT, 0, 1, 9, policy=POLICY, is_owed=False)
