"""The gRPC server: the same operations by the contract in `proto/`.

In: calls. Out: the bodies that the HTTP server would hand to a router; then a message or a status.
"""
