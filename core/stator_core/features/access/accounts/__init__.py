"""The IAM account: users, groups, roles, managed policies, access keys and token providers.

In: IAM's requests, and what is declared in a file or by objects. Out: an `Account`, the snapshot of
both, and the `Principal` of each user and role.
"""
