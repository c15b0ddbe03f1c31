"""What wraps a folder's data keys: a key file, or a KMS."""
