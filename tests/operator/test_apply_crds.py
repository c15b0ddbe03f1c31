"""When a definition counts as served. tests/kubernetes applies them to a real API server."""

from stator_operator.apply_crds import why_not_served


def test_a_definition_that_was_just_made_has_null_for_its_conditions():
    assert why_not_served({"status": {"conditions": None}}) == "not looked at yet"
