"""Writes tables' changes and bases to the object store, and reads a table as of any moment.

`writing/` fills the archive, and `management/` decides what it keeps. Backups, restores and exports
use `ArchiveManager` and `reading/reader.py`. The terms are defined in
`stator_core.features.backups.archive`, and the design is in docs/backups/design.md.

The promise: the store alone can restore each moment of a window and each whole retained point, with
no transaction torn. If an object is missing, the restore fails; it never returns fewer changes. No
client's write waits for the store.

Why it holds:

- A leader archives only up to a checkpoint, which has passed through its log. The checkpoint's
  watermark stays below every open lock, whose transaction may still commit
  (`writing/checkpoints.py`).
- A segment is named by the partition's stored cursor and created only if absent, so old and new
  leaders extend one chain. The cursor, which lets the feed be trimmed, moves only past what
  segments hold (`writing/archiver.py`).
- Each segment and bundle names the hashes and timestamps that it covers. A reader returns nothing
  until the covers leave no gap, whatever splits and merges there were (`reading/walk.py`,
  `reading/reader.py`).
- Bundles only bridge the minutes until the next segments. They are deleted after segments and the
  pool's watermark cover as much (`management/compaction.py`), and no retained point depends on one
  (`management/retained_points.py`).
- A window is shortened durably before its objects are removed
  (`management/timeline_maintenance.py`), and nothing is removed while a copy of the cluster may
  need it (`management/removal.py`).

What would break it: counting an idle partition as archived without a cover from it. Its half of the
last transaction may be just what the store lacks. Or moving the cursor once a bundle has the
changes: the feed would be trimmed, and no segment would get them before the bundle is deleted.
"""
