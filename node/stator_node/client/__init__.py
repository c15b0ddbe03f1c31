"""Stator's Python client, asynchronous and blocking, shaped like boto3's low-level client.

    with BlockingClient("localhost:8001", tls=False) as client:
        client.put_item(TableName="Music", Item={"Artist": {"S": "Acme"}, "Year": {"N": "1"}})
        client.table("Music").put({"Artist": "Acme", "Year": 1})

A method takes DynamoDB's members as keywords, with binary as bytes and times as datetimes. It
returns the answer as a dict, or raises the exception of `stator_core.errors` that the server
raised. `stator_node.client.types` has the type of each request and answer, and
docs/develop/python.md shows the client at work.

Every call has a deadline, which its retries share. A call that may have changed something is
retried only if doing it twice is the same as doing it once.
"""

from stator_node.client.batch_writer import BatchWriteFailed, BatchWriter, BlockingBatchWriter
from stator_node.client.client import BlockingClient, Client
from stator_node.client.credentials import Credentials
from stator_node.client.plain import from_item, to_item
from stator_node.client.retries import RetryPolicy
from stator_node.client.table import BlockingTable, Table
from stator_node.client.waiters import WaitFailed
from stator_node.client.wrong_values import NotInContract

__all__ = [
    "Client",
    "BlockingClient",
    "Credentials",
    "RetryPolicy",
    "Table",
    "BlockingTable",
    "to_item",
    "from_item",
    "BatchWriter",
    "BlockingBatchWriter",
    "NotInContract",
    "BatchWriteFailed",
    "WaitFailed",
]
