"""The HTTP server: DynamoDB's JSON protocol.

In: bytes from clients. Out: an operation, its body and its caller, to a router; then the answer.
"""
