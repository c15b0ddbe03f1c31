"""Today's `stator migrate` continues the migrations that a release left (`migrations.py`)."""

from __future__ import annotations

import pytest

from released import story
from released.deployments import OneProcess
from released.migrations import TABLES, migrate_command
from released.releases import WITH_SYSTEM_PARTITION, latest_in_ci, unpack


@pytest.mark.long
@pytest.mark.parametrize("release", latest_in_ci(WITH_SYSTEM_PARTITION))
def test_a_copy_and_a_followed_stream_are_continued_to_equal_tables(release, tmp_path):
    """Without the stored progress the run would refuse the targets, because they have items."""
    expected = unpack(release, "migrations", tmp_path)
    pairs = [f"{source}={target}" for source, target in TABLES.items()]
    with OneProcess(tmp_path, expected["now"]) as deployment:
        deployment.start(None)
        dated = deployment.environment(None)
        with migrate_command(deployment) as migrate:
            said = migrate("status", *pairs, **dated)
            assert "copying" in said and "ready" in said, said

            migrate("run", *pairs, "--finish", **dated)

        for source, target in TABLES.items():
            items = {str(each["sk"]): each for each in story.items(deployment.server, target)}
            assert items == {str(each["sk"]): each for each in expected["items"][source]}
