"""The name that a client gives a key leads only to a file beside the default key."""

from pathlib import Path

import pytest

from stator_node.features.encryption.key_sources.key_source import KeyUnknown, path_of

DEFAULT = Path("keys/pool.key")


@pytest.mark.parametrize("name", ["Orders_2-b", "..", "a.b", "n" * 128])
def test_a_name_is_appended_to_the_whole_name_of_the_default(name):
    assert path_of(DEFAULT, name) == Path(f"keys/pool.key.{name}")


@pytest.mark.parametrize("name", ["a/b", "a\n", "a b", "é", "n" * 129, "n" * 2_048], ids=len)
def test_another_name_is_refused_in_one_short_line(name):
    with pytest.raises(KeyUnknown, match=r"\Ano key can have the name .{3,130}\Z"):
        path_of(DEFAULT, name)
