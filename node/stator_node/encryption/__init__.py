"""Encryption at rest as people meet it: tables' keys, figures, and the files of `stator local`.

In: what the stewards of `sealing/` know, here and on the storage nodes. Out: DynamoDB's answers
about keys, and how far a bring-over or a rotation is.
"""
