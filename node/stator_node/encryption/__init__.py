"""The user's side of encryption at rest: tables' keys, status, and `stator local`'s key files.

In: what the key managers of `sealing/` know, here and on the storage nodes. Out: DynamoDB's answers
about keys, and how far a migration or a rotation is.
"""
