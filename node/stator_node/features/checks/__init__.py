"""Checks a table's indexes against its items and repairs them, and compares its Regions.

`service.py` in the control role schedules the checks and stores their progress. `checker.py` takes
a check forward by asking the partitions' leaders (`calls.py`), which answer in `steps.py` and keep
nothing between two requests. So a split, a merge or an election costs only a retry. `local.py` and
`cluster.py` connect the two sides, and `regions.py` reaches other Regions.

One pass reads the items and looks up their entries, which finds missing and stale ones. Another
reads each index and looks up the items, which finds ghosts.

**Lag is never taken for damage.** An entry that is written in its item's batch is compared with the
item in one step of the event loop. One that follows the feed is a fault only if, in this order:

1. the index's leader observes it, with its timestamp or that of its tombstone;
2. the table's leader reads the item, and the two differ;
3. every partition of the table delivers the changes that it has by then. All are asked, because a
   split leaves an item's older changes in another partition's feed;
4. the index's leader observes it again, and nothing has been written under its key.

Only applied changes are fed, so at 1 the entry is no newer than the item at 2. Had it been older,
a change would have arrived before 4 and raised its timestamp. An entry that the feed does write in
the meantime is replaced whole, so it needs no verdict. That is why hot keys do not hold a check up.

**A repair cannot race with the feed.** It uses nothing that the check has seen but the entry's key.
The table's leader reads the item as a writer would, takes a new timestamp, commits an empty log
entry, and sends the entry as the feed does. To the index that is one more change of the item.
Earlier changes have lower timestamps and lose. Later ones win, also those of a later leader, whose
clock has passed the log entry's. So a repair may be late, repeated or needless.

A wrong entry can have a higher timestamp than the repair, if its table has lost writes. So its
timestamp is first reset to 0, provided that it is still the one observed. The repairs that are owed
are stored before either step, and a new supervisor repeats them.

What would break it: reading the item before step 1, or sending a repair before its log entry is
committed. No step writes an item, and none passes the table's meter.

Rejected:
- Comparing sums of digests, because they never agree while a table is written.
- A snapshot of table and index at one timestamp, because old versions would be kept for hours.
- Rebuilding indexes periodically, because that writes everything, and reports nothing.
- Comparing again after a fixed time, because any lag can be longer.
- Skipping items that were written recently, because a hot item would never be checked.
- Locking items, because clients would wait.

In one process, a damaged item stops its table's check. Keys that are appended to a collection wait
for the next check, and fast inserts in its middle can make one overdue.
"""
