"""The front doors: DynamoDB's JSON over HTTP, gRPC, and who may come in.

In: clients' connections, files of access keys and certificates. Out: an operation, its body and its
caller, to a router. `commands/` opens the doors; what `http/` and `grpc/` stand on lies here.
"""
