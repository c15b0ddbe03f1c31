"""Builds the audit record of a request, with CloudTrail's members.

In: an operation, its body as it was sent, which may be any JSON, and how it ended. Out: whether it
is recorded, and the record. Invariant: only what a list here names is shown, so a member that is
added to the API stays out of the audit until it is added to a list.
"""
