"""The request stages that `stator local --strict` puts between the servers and the router.

In: operations from the servers. Out: the router's answers, or the refusals that DynamoDB would
give. Without the switch nothing of this package is imported.
"""
