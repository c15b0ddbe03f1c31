"""A process has every feature once, and their operations do not collide."""

from collections import Counter
from pathlib import Path

import pytest

from stator_node import features
from stator_node.cli.commands import parse
from stator_node.processes.features import Features
from stator_node.roles.role import CannotStart


def test_no_folder_with_a_feature_is_left_out():
    folders = [file.parent.name for file in Path(features.__file__).parent.glob("*/feature.py")]

    assert sorted(each.__module__.split(".")[-2] for each in Features().all) == sorted(folders)


def test_no_two_features_claim_one_operation():
    assert [name for name, count in Counter(Features().names()).items() if count > 1] == []


def test_a_missing_file_ends_the_start_before_the_folder_is_made(tmp_path):
    settings = parse(["local", f"--folder={tmp_path}/data", f"--access-keys={tmp_path}/lost"])

    with pytest.raises(CannotStart, match="/lost"):
        Features(settings)
    assert [*tmp_path.iterdir()] == []
