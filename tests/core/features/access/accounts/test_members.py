"""The members of IAM's requests, against botocore's model."""

from stator_core.features.access.accounts.actions import SUBJECTS
from stator_core.features.access.accounts.members import required_by
from support.access.accounts import (
    iam_model,
)


def test_each_operation_requires_what_aws_requires():
    for name in SUBJECTS:
        shape = iam_model().operation_model(name).input_shape
        assert set(required_by(name)) == set(shape.required_members), name
