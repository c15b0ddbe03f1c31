"""An asynchronous Python client of Stator's gRPC server, shaped like boto3's low-level client.

    async with Client("localhost:8001", tls=False) as client:
        await client.put_item(TableName="Music", Item={"Artist": {"S": "Acme"}, "Year": {"N": "1"}})

A method takes DynamoDB's members as keywords, with binary as bytes and times as datetimes. It
returns the answer as a dict, or raises the exception of `stator_core.errors` that the server
raised. `stator_node.client.types` has the type of each request and answer, and
docs/develop/grpc.md shows the client at work. `api/grpc/calls.py` is the other end.

Every call has a deadline, which its retries share. A call that may have changed something is
retried only if doing it twice is the same as doing it once.
"""

from stator_node.api.grpc.contract import NotInContract
from stator_node.client.client import Client
from stator_node.client.credentials import Credentials
from stator_node.client.retries import RetryPolicy
from stator_node.client.sending import AsyncBase as AsyncBase

__all__ = ["Client", "Credentials", "NotInContract", "RetryPolicy"]
