"""Exports and imports: what a client may ask, and the descriptions that it is answered with.

Called by `stator_node.features.backups.jobs`, which does the work. Everything here raises
DynamoDBError.
"""
