"""Sizes and addresses, as flags take and refuse them."""

from argparse import ArgumentTypeError

import pytest

from stator_node.roles.flag_values import endpoint_of, seeds_of, size_of


def test_sizes_have_the_units_of_kubernetes():
    assert [size_of(each, 7) for each in ("7", "2M", "2Mi", "1.5G", "1.5Gi")] == [
        7,
        2_000_000,
        2 << 20,
        1_500_000_000,
        3 << 29,
    ]


@pytest.mark.parametrize("text", ["6", "2m", "2MB", "-8", "1e9", "9999999Gi"])
def test_another_size_is_refused(text):
    with pytest.raises(ArgumentTypeError, match="is no size"):
        size_of(text, 7)


@pytest.mark.parametrize("wrong", ["", "b", ":1", "b:65536"])
def test_each_seed_needs_a_host_and_a_port(wrong):
    assert seeds_of("a:1,[::1]:2") == (("a", 1), ("::1", 2))
    with pytest.raises(ArgumentTypeError):
        seeds_of(f"a:1,{wrong}")


@pytest.mark.parametrize(
    "text", ["https://me:hush@a", "https://a/hush", "ftp://hush", "http://hush:0"]
)
def test_a_wrong_endpoint_is_not_shown(text):
    with pytest.raises(ArgumentTypeError) as refused:
        endpoint_of(text)

    assert "hush" not in str(refused.value)
