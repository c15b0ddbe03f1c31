"""Where a bulk put's outputs lie."""

import pytest

from stator_core.features.backups.bulk_put.outputs import Names

ARN = "arn:aws:dynamodb:r:111122223333:table/boats/bulk/01700000000000-0123abcd"


@pytest.mark.parametrize("output,top", [({}, ""), ({"S3KeyPrefix": "a/b"}, "a/b/")])
def test_names_have_account_operation_and_share(output, top):
    names = Names.of(output, ARN)
    own = f"{top}AWSDynamoDB/BulkOperation/111122223333:01700000000000-0123abcd"

    assert names.manifest == f"{own}/manifest-files.json"
    assert names.rows(2, "ERROR", 7) == f"{own}-2/output/errors/output-00007.json.gz"
