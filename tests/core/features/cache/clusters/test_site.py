"""A cluster's NodeType and its memory follow from each other."""

import pytest

from stator_core.features.cache.clusters.site import MIB, memory_of, node_type_of
from stator_core.services import ServiceError


@pytest.mark.parametrize(
    "name, mebibytes", [("dax.t2.small", 64), ("dax.r7i.large", 256), ("dax.r5.24xlarge", 2_048)]
)
def test_the_size_decides_and_the_name_is_shown_as_it_was_asked(name, mebibytes):
    assert memory_of(name) == mebibytes * MIB
    assert node_type_of(mebibytes * MIB, name) == name


@pytest.mark.parametrize(
    "mebibytes, name", [(65, "dax.t3.medium"), (128, "dax.t3.medium"), (9_999, "dax.r5.4xlarge")]
)
def test_other_memory_shows_the_smallest_type_that_has_it(mebibytes, name):
    assert node_type_of(mebibytes * MIB, "dax.t2.small") == name


@pytest.mark.parametrize("name", ["cache.r5.large", "dax.r5.3xlarge", "dax.r5.large "])
def test_another_name_is_refused(name):
    with pytest.raises(ServiceError, match="is no NodeType"):
        memory_of(name)
