"""The function Ship of the template beside this folder."""

import os
from typing import Any


def handler(event: dict[str, Any], _context: object) -> None:
    for record in event["Records"]:
        print("order", record["dynamodb"]["Keys"]["id"]["S"], "goes to", os.environ["SHIPMENTS"])
