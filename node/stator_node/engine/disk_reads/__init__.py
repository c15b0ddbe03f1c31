"""Keeps the event loop from waiting for the disk: threads bring into memory what a request reads.

rocksdict holds the interpreter during a read, so a read that waits stops every other request.
An operation therefore names the keys and ranges that it will read before it begins anything
(`DiskReads.need`). If some are not in memory, it raises `NotInMemory`. The request is set aside,
reader threads load the blocks, and the request is then handled again from its beginning.

The promise: waiting for a read never changes an answer. It holds because the threads hand nothing
to the request. They only fill RocksDB's block cache and the kernel's page cache. The second try
checks the lease, the range, the table and its key again, and reads the store as it is then. So a
write, a split or a lost lease in between is no different from one just before the request came.
What would break it: an operation that stages a write or takes units before it calls `need`, because
it would do that twice.

Background work awaits `background.load` before it reads, and other threads load for it. The same
promise holds only if it checks again after that wait whatever it had checked before.

A wrong guess costs only time: the second try reads whatever is still missing on the event loop, and
raises any error that a thread has ignored. See docs/design/disks.md.

These are still read on the event loop (`test_loop_reads.py` meets the first four):

- Small records of tables, members, sizes and jobs. They are few, and mostly read once.
- What a start reads, and a table's first description in one process. That happens once, and others
  need the result.
- Locks. A leader needs them before it serves, and they were written a moment ago.
- The timestamp at an end of a feed. Reports and trimming keep asking for the same block.
- The term of a log entry from before the start. Only an election or the first compactions need one.
- Whether a range is empty, when a table or its keys are deleted or a strong table begins. That is
  rare.
- A write's old value, while a scrub begins or a directory is being encrypted. Applying an entry
  cannot wait.

The loop also reads the rest of a page whose size was underestimated, the start of a scan's next
table file, long runs of deleted keys, and what a busy process reads before it notices its first
read from a device. Any such read that hangs freezes the process.
"""
