"""Object stores: S3, Google Cloud Storage, Azure and a directory, behind `bucket.py`.

Exports and imports use plain buckets. The archive's objects are compressed and encrypted.
"""
