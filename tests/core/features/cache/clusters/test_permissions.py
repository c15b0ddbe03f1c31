"""Each cluster that a request names is judged by itself, with the tags that the request changes."""

import pytest

from stator_core.features.access.authorization.required import TableLookup
from stator_core.features.cache.clusters.permissions import READERS
from stator_core.model.policies.context import TAG_KEYS
from support.table_bodies import ACCOUNT, REGION

CACHE = f"arn:aws:dax:{REGION}:{ACCOUNT}:cache/"


def needs(operation, **body):
    return READERS[f"dax:{operation}"](body, TableLookup({}.get, list, ACCOUNT, REGION, REGION))


@pytest.mark.parametrize("asked, names", [(["One", "two"], ["one", "two"]), ([], ["*"])])
def test_a_name_in_another_case_or_no_name_escapes_no_policy(asked, names):
    assert [it.resource for it in needs("DescribeClusters", ClusterNames=asked)] == [
        CACHE + it for it in names
    ]


@pytest.mark.parametrize(
    "operation, body",
    [("TagResource", {"Tags": [{"Key": "team"}]}), ("UntagResource", {"TagKeys": ["team"]})],
)
def test_conditions_see_the_tags_that_change_and_those_of_the_cluster(operation, body):
    (need,) = needs(operation, ResourceName=CACHE + "one", **body)

    assert (need.keys[TAG_KEYS], need.lookup.name) == (("team",), "one")
