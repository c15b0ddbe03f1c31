"""What may go with a Table."""

from stator_core.features.operator_api.specs.holder import Holder


def test_nothing_goes_with_an_object_that_was_replaced():
    holder = Holder(name="music", deletes=2)
    assert (holder.deletes_with("music"), holder.deletes_with("former")) == (2, 0)
