"""Calls AWS's DAX client for Python, or boto3 for a URL of HTTP. `programs.py` says how."""

from __future__ import annotations

import base64
import json
import os
import sys

import botocore.session
from amazondax import AmazonDaxClient
from botocore import xform_name
from botocore.config import Config

REASON = "Code", "Message", "Item"


def with_bytes(members):
    match members:
        case {"B": str(text)}:
            return {"B": base64.b64decode(text)}
        case {"BS": list(texts)}:
            return {"BS": [base64.b64decode(each) for each in texts]}
    return members


def reasons_of(error):
    """DAX's client hands them on as they came: flat, and with items that are not decoded."""
    flat = getattr(error, "cancellation_reasons", None) or []
    return [dict(zip(REASON, flat[at:], strict=False)) for at in range(0, len(flat), 3)]


def answer(client, operation, body):
    try:
        return getattr(client, xform_name(operation))(**body)
    except Exception as error:  # noqa: BLE001  # The test says which it expects.
        response = getattr(error, "response", {})
        said = response.get("Error", {})
        return {
            "Error": said.get("Code") or type(error).__name__,
            "Message": said.get("Message") or str(error),
            "CancellationReasons": response.get("CancellationReasons") or reasons_of(error),
        }


def main(url):
    where = {"endpoint_url": url, "region_name": os.environ["AWS_REGION"]}
    if url.startswith("dax"):
        client = AmazonDaxClient(**where)
    else:
        config = Config(parameter_validation=False, retries={"total_max_attempts": 1})
        client = botocore.session.get_session().create_client("dynamodb", config=config, **where)
    for line in sys.stdin:
        said = answer(client, *json.loads(line, object_hook=with_bytes))
        print(json.dumps(said, default=lambda data: base64.b64encode(data).decode()), flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
