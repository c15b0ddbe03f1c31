"""Evaluates writes and makes them durable, by one sync or by a Raft quorum.

`item_executor.py` evaluates the requests of `operations/`, and stages the resulting bytes in a
*group*. One process syncs a group as one batch (`group_commit.py`). A cluster replicates it as one
log entry (`raft_commit.py`). See docs/design/storage.md.

The promise: no answer reveals a write that a crash or an election could still take back.

A write is evaluated against the store and all groups in flight, so a hot key does not wait for the
previous sync. That is safe because groups become durable in order, a group that fails takes the
later ones with it, and every answer waits for the group that it depends on. This includes failed
conditions and writes that change nothing (`Commit.witness`).

What would break it: answering a failed condition at once. Put A is in flight, and put B fails
`attribute_not_exists` because of A. If A is then lost, B's client knows of an item that never was.
"""
