"""Another service's error has two names, and a status of its own."""

from stator_core.services import ServiceError


def test_an_error_is_named_by_its_shape_which_is_its_code_unless_it_has_another():
    plain = ServiceError("ClusterNotFoundFault", None)
    coded = ServiceError("NoSuchEntityException", "gone", "NoSuchEntity", 404)

    assert (plain.name(), plain.code, plain.status) == (*["ClusterNotFoundFault"] * 2, 400)
    assert (coded.name(), coded.code, coded.status) == (
        "NoSuchEntityException",
        "NoSuchEntity",
        404,
    )
