"""The archive's data model: its objects, what they cover, and which of them a restore needs.

- A *timeline* is one unbroken history of one table (`timelines.py`).
- A *segment* holds changes of one partition, and a *base* holds all items of a table, in *slices*
  (`objects.py`).
- A *bundle* holds one process' newest changes, until segments have them too (`bundles.py`).
- A *cover* says for which hashes and timestamps an object has every change. Its *watermark*
  is the commit time up to which no transaction can still add one (`archive_coverage.py`).
- A *window* is the time to which a table can be restored. A *retained point* is a moment that a
  backup or a job keeps restorable. `retention.py` says which objects they need.

`stator_node.features.backups.archive` explains the protocol.
"""
