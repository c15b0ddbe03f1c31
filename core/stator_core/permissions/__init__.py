"""What a request asks for: which actions, on which resources, with which condition keys.

`operations.py` has an entry for each operation, which reads the request with the parser that will
execute it. `judge.py` holds these needs against the caller's policies. AWS: Service Authorization
Reference, "Actions, resources, and condition keys for Amazon DynamoDB".
"""
