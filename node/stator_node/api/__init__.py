"""The client API: DynamoDB's JSON over HTTP, gRPC, and authentication.

In: clients' connections, files of access keys and certificates. Out: an operation, its body and its
caller, to the stages of `roles/gateway.py`. `processes/client_servers.py` opens the servers. The
files here are what `http/` and `grpc/` share.
"""
