"""Triggers: the control role keeps them, and each partition's leader calls their functions.

A cursor is for a group of keys, because cursors for items would grow without bound. `LATEST` begins
no later than the request that created the trigger, so a partition that had no leader then misses no
change. A table's description only names its triggers, because it is copied into every report and
into the archive. Targets are no plug-ins, because those would run in storage nodes.

A partition that still has existing items to send when a mapping's stream ends does not split until
they are sent, or for 25 hours at most. The new half would have no shard of that stream.
"""
