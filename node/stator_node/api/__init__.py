"""The client API: DynamoDB's JSON over HTTP, gRPC, and authentication.

In: clients' connections, files of access keys and certificates. Out: an operation, its body and its
caller, to a router. `cli/` opens the servers; what `http/` and `grpc/` stand on lies here.
"""
