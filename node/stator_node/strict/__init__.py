"""What `stator local --strict` puts between the doors and the router.

In: operations from the doors. Out: the router's answers, or the refusals that DynamoDB would give.
Without the switch nothing of this room is imported.
"""
