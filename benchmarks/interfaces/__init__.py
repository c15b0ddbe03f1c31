"""The same requests by HTTP, unary gRPC, the stream and the Python client. See `__main__.py`."""
