"""The base class alone is no evidence."""

import pytest

from stator_core.evidence import Evidence


def test_a_kind_must_give_its_own_reason():
    with pytest.raises(NotImplementedError):
        _ = Evidence().reason
