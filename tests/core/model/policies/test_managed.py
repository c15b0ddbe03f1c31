"""Which texts stand for a built-in policy, and that the one for reading changes nothing."""

from stator_core.features.access.audit.event_selection import only_reads
from stator_core.model.policies.managed import ARN_PREFIX, managed_policies, name_of
from support.access.readers import READERS

OF_LAMBDA = "AWSLambdaBasicExecutionRole"


def test_an_arn_needs_the_account_and_the_path_of_aws():
    assert name_of(f"{ARN_PREFIX}service-role/{OF_LAMBDA}") == OF_LAMBDA
    for start in (f"{ARN_PREFIX}other/", "service-role/", "arn:aws:iam::111122223333:policy/"):
        assert name_of(start + OF_LAMBDA) != OF_LAMBDA


def test_no_wildcard_of_read_only_access_matches_an_operation_that_changes_something():
    (statement,) = managed_policies()[f"{ARN_PREFIX}AmazonDynamoDBReadOnlyAccess"].statements

    allowed = [name for name in READERS if statement.names_action(f"dynamodb:{name}".lower())]

    assert "StatorListArchive" in allowed
    assert [name for name in allowed if not only_reads(name, {})] == []
