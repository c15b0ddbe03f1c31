"""What wraps a directory's data keys: a key file, or a KMS."""
