"""A cache's name and ARN are DAX's."""

import pytest

from stator_core.features.cache.rules import cache_arn, is_cache_name


@pytest.mark.parametrize("name", ["a", "my-Cache-1", "a" * 20])
def test_a_name_is_one_that_dax_takes(name):
    assert is_cache_name(name)


@pytest.mark.parametrize("name", ["", "1a", "a-", "a--b", "a_b", "a" * 21, "a\n", "é"])
def test_other_names_are_none(name):
    assert not is_cache_name(name)


def test_the_arn_is_that_of_a_cluster():
    assert cache_arn("eu-west-1", "1" * 12, "a") == "arn:aws:dax:eu-west-1:111111111111:cache/a"
