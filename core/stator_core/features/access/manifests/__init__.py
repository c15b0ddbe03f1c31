"""Interprets the access manifests, for the operator and for `stator local --access` alike.

In: AccessPolicies, AccessUsers, AccessGroups, AccessRoles, and AccessKeys with their Secrets. Out:
a declaration (`accounts/declared.py`), and for each manifest that does not hold, what to change.
"""
