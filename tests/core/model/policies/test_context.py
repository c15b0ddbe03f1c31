"""Tags as condition keys."""

from stator_core.model.policies.context import RESOURCE_TAG, tag_keys, values_of


def test_tags_that_differ_only_in_case_keep_all_their_values_even_an_empty_one():
    tags = {"team": "", "Team": "Ops", "TEAM": "dev", "Stage": "Live"}

    assert tag_keys(RESOURCE_TAG, tags) == {
        "aws:resourcetag/team": ("", "Ops", "dev"),
        "aws:resourcetag/stage": "Live",
    }


def test_an_empty_text_is_a_value_and_none_is_not():
    assert [values_of(each) for each in ("", None, ())] == [("",), (), ()]
