"""Raft as a pure state machine: events come in, and a `Ready` goes out.

Begin with `raft.py`, which states the duties of the *shell*, the code that does the input and
output. "Section" and "figure" cite the extended Raft paper, and "thesis" Ongaro's dissertation.
docs/design/replication.md says why Stator has its own. Nothing here knows of DynamoDB.
`tests/support/raft/invariants.py` asserts what must hold between any two events.

The promise: all replicas apply the same entries in the same order, no committed entry is lost, and
reads by lease or by ReadIndex are linearizable. Messages may be lost, repeated or reordered, and
replicas may crash. Only leases depend on clocks. It holds because:

- A term has one leader. A replica votes once in a term, and the vote is durable before it is sent
  (`election.py`, `ready.py`).
- Every leader has all committed entries. An entry is committed when a quorum has it on disk,
  together with an entry of the leader's own term (`replication.py`). A later leader needs a vote
  from that quorum, and no replica votes for a log that is behind its own (`log.py`).
- Quorums still overlap while members change, because they change one step at a time
  (`reconfiguration.py`, `membership.py`).
- A leader serves a read only when it knows that no other has been elected: from its followers'
  promises (`lease.py`), or by asking a quorum (`read_index.py`). Idle groups stop their timers
  (`quiescence.py`), which extends no lease.

What would break it: a follower that acknowledges an entry before its sync. The leader commits the
entry and answers the client. The follower then crashes, comes back without the entry, and elects
the third replica, which never had it. A replica that lost its disk and kept its id would do the
same.

It is modelled on etcd's Raft, with these differences:

- Calls take `now`, because ticks would cost every group, and a stopped process would miss them.
- Disk writes are acknowledged by number, because a replaced entry can return (`log.py`).
- Vote requests wait for the disk, like votes and accepted appends. Otherwise a candidate could use
  votes given to a tail that it lost. Other messages leave at once, so a slow disk does not look
  dead.
- Recent entries stay in memory, so they need not be read back.
- The commit index goes with the next message, because empty appends would double the messages.
- A removed or isolated leader tells a follower to campaign, so no timeout is awaited.
- One of two pre-candidates yields, because a split vote doubles the wait.
"""
