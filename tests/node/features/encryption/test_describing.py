"""`kms:DescribeKey` at a real process: as DescribeTable shows keys, judged and on record."""

from __future__ import annotations

import pytest
from botocore.exceptions import ClientError

from stator_node.engine.object_store.keyring import make_keys
from support.access.accounts import document
from support.access.audits import client, create, records_in
from support.blackbox import wait_for

pytestmark = pytest.mark.long


@pytest.mark.parametrize("zones, is_encrypted", [(1, False), (3, True)])
def test_keys_are_described_as_their_tables_show_them(start_stator, tmp_path, zones, is_encrypted):
    flags = [f"--encryption-key={tmp_path / 'key'}"] if is_encrypted else []
    make_keys(tmp_path / "key.orders")
    server = start_stator("--audit=-", f"--zones={zones}", *flags)
    kms, iam = client("kms", server), client("iam", server)
    for key, manager in (("alias/aws/dynamodb", "AWS"), ("alias/orders", "CUSTOMER")):
        sse = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": key}
        table = create(client("dynamodb", server), manager, SSESpecification=sse)
        arn = table["TableDescription"]["SSEDescription"]["KMSMasterKeyArn"]
        for asked in (key, arn):
            shown = kms.describe_key(KeyId=asked)["KeyMetadata"]
            assert (shown["Arn"], shown["KeyManager"], shown["Enabled"]) == (arn, manager, True)
    with pytest.raises(ClientError, match=r"ValidationException.*KeyId"):
        kms.describe_key()
    if is_encrypted:
        with pytest.raises(kms.exceptions.NotFoundException, match="alias/other is not found"):
            kms.describe_key(KeyId="alias/other")
        (tmp_path / "key.orders").write_text("")
        assert kms.describe_key(KeyId="orders")["KeyMetadata"]["KeyState"] == "Disabled"

    iam.create_user(UserName="ann")
    for effect, resource in (("Allow", "*"), ("Deny", "arn:aws:kms:*:*:key/orders")):
        policy = document(effect, "kms:DescribeKey", Resource=resource)
        iam.put_user_policy(UserName="ann", PolicyName=effect, PolicyDocument=policy)
    made = iam.create_access_key(UserName="ann")["AccessKey"]
    hers = client("kms", server, made["AccessKeyId"], made["SecretAccessKey"])
    hers.describe_key(KeyId="alias/aws/dynamodb")
    for key in ("orders", "alias/orders", "arn:aws:kms:eu-west-1:123456789012:key/orders"):
        with pytest.raises(ClientError, match=r"AccessDeniedException.*explicit deny"):
            hers.describe_key(KeyId=key)
    refused = {"eventSource": "kms.amazonaws.com", "errorCode": "AccessDenied"}
    records = wait_for(lambda: records_in(server.written, **refused) or None, "the record")
    assert records[0]["requestParameters"] == {"keyId": "orders"}
