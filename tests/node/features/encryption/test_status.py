"""What the folders of a cluster say together."""

from __future__ import annotations

from stator_node.features.encryption.status import EncryptionStatus, facts, families

DONE = EncryptionStatus(stage="done", moved=7, plain_tables=0, versions={"": ["a"]}, away={})


def test_nothing_is_left_when_all_folders_are_done_under_one_version():
    assert facts({"p": DONE, "q": DONE}) == {
        "away": [],
        "left": [],
        "versions": ["the default key: a"],
    }


def test_each_folder_that_is_behind_is_named():
    folders = {
        "p": None,
        "q": DONE | {"stage": "sealing", "plain_tables": 2},
        "r": DONE | {"stage": "purging"},
        "s": DONE | {"versions": {"": ["b"]}, "away": {"orders": "no file"}},
    }

    assert facts(folders) == {
        "away": ["the key orders is unavailable for 1 of 4 pods; s: no file"],
        "left": [
            "p runs without a key",
            "q has plain entries, and items of 2 tables",
            "r clears its old files",
            "the default key is being rotated",
        ],
        "versions": ["the default key: a, b"],
    }
    assert facts(dict.fromkeys(map(str, range(300))))["left"][10:] == ["and 290 more"]


def test_the_metrics_of_a_folder():
    found = families(DONE | {"stage": "purging", "away": {"orders": "no file"}})
    samples = {each.name.removeprefix("stator_encryption_"): each.samples for each in found}

    assert samples["complete"] == [({}, 0)]
    assert samples["key_version"] == [({"key": "", "version": "a"}, 1)]
    assert samples["key_away"] == [({"key": ""}, 0), ({"key": "orders"}, 1)]
