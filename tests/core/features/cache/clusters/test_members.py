"""The members of `aws dax`, against botocore's model."""

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.cache.clusters import members
from support.cache.dax_clusters import NEW, OPERATIONS
from support.service_clients import model_of


def test_every_operation_has_the_members_of_awss_model():
    model = model_of("dax")

    assert set(model.operation_names) == members.MEMBERS.keys() == OPERATIONS.keys()
    for name, (required, others) in members.MEMBERS.items():
        shape = model.operation_model(name).input_shape
        assert set(required.split()) == set(shape.required_members), name
        assert set(f"{required} {others}".split()) == set(shape.members), name


@pytest.mark.parametrize(
    "wrong, error",
    [
        ({"NodeType": None}, "InvalidParameterValueException"),
        ({"IamRoleArn": "dax"}, "InvalidParameterValueException"),
        ({"PreferredMaintenanceWindow": "sun:25:00-mon:01:00"}, "InvalidParameterValueException"),
        ({"Description": "x" * 1_025}, "InvalidParameterValueException"),
        ({"SecurityGroupIds": ["a"] * 101}, "InvalidParameterValueException"),
        ({"Tags": [None]}, "InvalidParameterValueException"),
        ({"ReplicationFactor": "3"}, "SerializationException"),
        ({"Tags": {"a": "b"}}, "SerializationException"),
    ],
)
def test_a_wrong_member_is_refused(wrong, error):
    with pytest.raises(DynamoDBError) as raised:
        members.checked("CreateCluster", NEW | wrong)

    assert raised.value.name() == error


def test_pages_give_every_name_once():
    assert members.page("cab", {"MaxResults": 2}) == (["a", "b"], {"NextToken": "b"})
    assert members.page("cab", {"MaxResults": 2, "NextToken": "b"}) == (["c"], {})
