"""The archive's data model: its objects, what they cover, and which of them a restore needs.

A *timeline* is one unbroken history of one table. It has *segments*, which hold the changes of one
partition each, and *bases*, which hold all items. Called by `stator_node.features.backups.archive`.
"""
