"""Object stores: S3, Google Cloud Storage, Azure and a folder, behind `bucket.py`.

Out: plain buckets for exports and imports, and the archive's, which compresses and encrypts.
"""
