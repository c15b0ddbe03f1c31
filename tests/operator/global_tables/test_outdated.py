"""Which GlobalTable is older than its pool's record."""

import pytest

from stator_operator.global_tables.outdated import SENT_ANNOTATION, is_outdated


@pytest.mark.parametrize(
    "noted, is_old", [("u/9", True), ("v/11", True), ("u/10", False), ("u/11", False), ("", False)]
)
def test_an_object_is_outdated_if_it_has_not_noted_the_pools_spec(noted, is_old):
    body = {"metadata": {"annotations": {SENT_ANNOTATION: noted}}}
    assert (is_outdated(body, "u/10"), is_outdated(body, "")) == (is_old, False)
