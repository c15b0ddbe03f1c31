"""The permissions that a request requires: actions, resources and condition keys.

`operations.py` has an entry for each operation, which reads the request with the parser that will
execute it. `evaluator.py` evaluates these permissions against the caller's policies. AWS: Service
Authorization Reference, "Actions, resources, and condition keys for Amazon DynamoDB".
"""
