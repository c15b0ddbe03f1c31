"""StatorDescribePool has a review only for those who ask."""

from contextlib import closing

import pytest

from support.blackbox import Connection


@pytest.mark.long
def test_the_default_archive_counts_as_none_because_it_is_lost_with_the_data(start_stator):
    with closing(Connection(start_stator().url)) as connection:
        assert connection.call("StatorDescribeArchive", {}).body["Configured"]

        pool = connection.call("StatorDescribePool", {"Review": True}).body

        assert "Archive" in pool["Review"]["Lacks"]
        assert "Review" not in connection.call("StatorDescribePool", {}).body
