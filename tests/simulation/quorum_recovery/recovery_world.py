"""The items, the index and the stream of the table in stories of the whole product."""

INDEX = {
    "IndexName": "by-g",
    "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


def item_of(key):
    return {"pk": {"S": key}, "g": {"S": key}}
