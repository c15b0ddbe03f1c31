"""A directory that names no supervisor says why. `status/test_actions.py` asks real ones."""

import pytest

from stator_node.cli import supervisor_link
from stator_node.cli.endpoint import Unanswered


def test_a_directory_without_a_cluster_says_who_writes_the_file(tmp_path):
    with pytest.raises(Unanswered, match="`stator local --zones 3` writes it"):
        supervisor_link.call(tmp_path, "StatorDescribePool", {})
