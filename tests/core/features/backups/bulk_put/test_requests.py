"""What the requests of bulk operations refuse by themselves."""

import pytest

from stator_core import errors
from stator_core.features.backups.bulk_put import requests
from support.bulk_putting import request

ACCOUNT = "111122223333"
ID = "01700000000000-0123abcd"


@pytest.mark.parametrize(
    "body,said",
    [
        (request(TableName=None), "'TableName' is required"),
        (request(InputS3Configuration=None), "null at 'inputS3Configuration'"),
        (request(OutputS3Configuration=None), "null at 'outputS3Configuration'"),
        (request({"InputFormat": "CSV"}), "inputS3Configuration.inputFormat"),
        (request({"InputCompressionType": "ZIP"}), "inputS3Configuration.inputCompressionType"),
        (request({"S3Bucket": "../a"}), "inputS3Configuration.s3Bucket"),
        (request({"S3BucketOwner": "1"}), "inputS3Configuration.s3BucketOwner"),
        (request((), {"S3Bucket": None}), "null at 'outputS3Configuration.s3Bucket'"),
        (request((), {"S3KeyPrefix": "a" * 1025}), "outputS3Configuration.s3KeyPrefix"),
        (request((), {"OutputType": None}), "null at 'outputS3Configuration.outputType'"),
        (request((), {"OutputType": ["ALL"]}), "outputType.1.member"),
        (request((), {"S3SseAlgorithm": "ROT13"}), "s3SseAlgorithm"),
        (request((), {"S3SseKmsKeyId": "key"}), "needs the S3SseAlgorithm KMS"),
        (request(MaxWriteRequestUnits=1023), "greater than or equal to 1024"),
        (request(PerformanceTier="FAST"), "performanceTier"),
        (request(ClientToken="a$"), "clientToken"),
    ],
)
def test_a_wrong_member_is_named(body, said):
    with pytest.raises(errors.ValidationException, match=said):
        requests.parse_start(body)


@pytest.mark.parametrize("body", [{"MaxResults": 0}, {"MaxResults": 26}, {"NextToken": "0" * 16}])
def test_a_page_has_up_to_25_and_a_token_of_ours(body):
    with pytest.raises(errors.ValidationException):
        requests.list_operations(body, ())


@pytest.mark.parametrize(
    "arn,error",
    [
        ("short", errors.ValidationException),
        (f"arn:aws:dynamodb:r:{ACCOUNT}:table/boats/other/{ID}", errors.ResourceNotFoundException),
        (f"arn:aws:dynamodb:r:{'9' * 12}:table/boats/bulk/{ID}", errors.AccessDeniedException),
    ],
)
def test_an_arn_must_be_of_a_bulk_operation_of_this_account(arn, error):
    with pytest.raises(error):
        requests.named_arn({"BulkOperationArn": arn}, ACCOUNT)
