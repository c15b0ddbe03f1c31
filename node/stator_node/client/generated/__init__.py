"""What `make client` and `make client-shapes` write from proto/client/."""
