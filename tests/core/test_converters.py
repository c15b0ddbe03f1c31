"""A decoder's way to records of other versions."""

import pytest

from stator_core.converters import UnknownVersion, converted, install
from stator_node.migrations.converters import install_converters


@pytest.fixture(autouse=True)
def _with_one_converter():
    install(lambda: {("note", 1): lambda stored: {"text": stored["words"]}})
    yield
    install_converters()


def test_a_record_of_the_wanted_version_loads_no_converter():
    install(lambda: pytest.fail("loaded"))
    assert converted("note", {"text": "a"}, 2, 2) == {"text": "a"}


def test_a_record_of_a_lower_version_passes_its_converter():
    assert converted("note", {"words": "a"}, 1, 2) == {"text": "a"}


@pytest.mark.parametrize(
    "version, said",
    [(3, "version 3, and this code reads 2: use the newer"), (0, "no converter"), (None, "no v")],
)
def test_any_other_version_is_refused(version, said):
    with pytest.raises(UnknownVersion, match=said):
        converted("note", {}, version, 2)
