"""An account policy that a release stored still holds, though nobody declares it again."""

import pytest

from released import story
from released.account_policies.recording import DENIED, scan_errors
from released.deployments import Pool, nobody_at
from released.releases import WITH_ACCOUNT_POLICIES, latest_in_ci, unpack


@pytest.mark.long
@pytest.mark.parametrize("release", latest_in_ci(WITH_ACCOUNT_POLICIES))
def test_users_and_sessions_stay_bound(release, tmp_path):
    expected = unpack(release, "account-policies", tmp_path)
    with nobody_at(expected["ports"]), Pool(tmp_path, expected["now"]) as pool:
        pool.start(None)
        user, session = expected["credentials"]
        story.wait_until(lambda: scan_errors(pool, user)[0] is None, "the user is served")

        assert scan_errors(pool, user) == scan_errors(pool, session) == [None, DENIED]
