"""Other languages are ported from the manual's scheme, so it is written out once more by hand."""

import hashlib
import hmac

from stator_node.api.grpc.signing import date_of, signature_of


def test_the_scheme_is_what_the_manual_says():
    method, date = "/stator.v1.DynamoDB/PutItem", date_of(1_795_168_200.0)
    text = (
        "STATOR-HMAC-SHA256\n/stator.v1.DynamoDB/PutItem\n20261120T095000Z\nAKID\n\n"
        + hashlib.sha256(b"request").hexdigest()
    )
    expected = hmac.new(b"secret", text.encode(), "sha256").hexdigest()
    assert signature_of("secret", method, date, "AKID", "", b"request") == expected
