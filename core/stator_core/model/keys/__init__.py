"""From key attributes to stored keys and back.

In: a table and an item or a key condition, from requests. Out: bytes that sort as DynamoDB sorts,
ranges of them, or DynamoDB's error for a wrong key.
"""
