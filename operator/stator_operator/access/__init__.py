"""Syncs a namespace's access objects into the account of a pool.

In: AccessPolicies, AccessUsers, AccessGroups, AccessRoles, AccessKeys and their Secrets. Out: one
declaration for each pool's supervisor, new Secrets, and each object's status.
"""
