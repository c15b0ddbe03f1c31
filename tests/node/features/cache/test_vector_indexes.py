"""A table with a vector index behind the cache's two ports."""

from contextlib import closing

import pytest
from amazondax import AmazonDaxClient

from support.blackbox import ACCESS_KEY, REGION, SECRET, boto3_client, wait_until_active
from support.dax_wire import dax_url
from support.table_bodies import create_body
from support.vectors import keys_of, search, vector, vector_index

TABLE = {"TableName": "Music"}
COUNTED = {"ReturnConsumedCapacity": "INDEXES"}


def item(name, *elements):
    return {"pk": {"S": name}, "v": vector(*elements)}


@pytest.mark.long
def test_writes_are_counted_and_searches_pass(start_stator):
    """DAX's protocol has no place for the bytes of a vector index."""
    server = start_stator("--dax-port=0", "--cache-port=0")
    key = {"aws_access_key_id": ACCESS_KEY, "aws_secret_access_key": SECRET}
    with closing(boto3_client(server.cache_url)) as http:
        http.create_table(**create_body(**TABLE, VectorIndexes=[vector_index()]))
        wait_until_active(http, "Music")
        used = http.put_item(**TABLE, Item=item("a", 1, 0, 0), **COUNTED)["ConsumedCapacity"]
        assert used["VectorIndexes"] == {"near": {"VectorWriteRequestBytes": 1024}}
        assert keys_of(http.search_vectors(**TABLE, **search(0, 0, 1))) == ["a"]

        dax = AmazonDaxClient(endpoint_url=dax_url(server), region_name=REGION, **key)
        with closing(dax):
            put = dax.put_item(**TABLE, Item=item("b", 9, 0, 1), **COUNTED)
            puts = {"Music": [{"PutRequest": {"Item": item("c", 1, 0, 1)}}]}
            batch = dax.batch_write_item(RequestItems=puts, **COUNTED)
            actions = [{"Put": TABLE | {"Item": item("d", 0, 0, 1)}}]
            transaction = dax.transact_write_items(TransactItems=actions, **COUNTED)

        used = put["ConsumedCapacity"], *batch["ConsumedCapacity"], *transaction["ConsumedCapacity"]
        assert [each["Table"]["CapacityUnits"] for each in used] == [1, 1, 2]
        assert keys_of(http.search_vectors(**TABLE, **search(0, 0, 1))) == ["d", "c", "b", "a"]
