"""Replicates items between Regions: each leader sends its own writes, and applies those that win.

In: the `Replication` of a table's descriptor, and batches from other Regions. Out: batches, and how
far each link has come. Who the replicas are is decided in `membership/`.

An item's version is a timestamp and its Region's number, and the greater one wins. The rules:

- A write's version exceeds the one that it replaces, so no clock has to follow another Region's.
- A write that changes nothing is sent too, because it must beat older ones in flight.
- An expiry gets the least possible version, so a renewal elsewhere wins.
- An item expires only if it was due when all Regions last confirmed the setting.
- A Region overrules an expiry that the setting in force at its time did not allow.
- Repair rounds offer everybody's writes, since a lost Region may have told only one peer.
- Batches name both TableIds, so a replica that was given up cannot write.
- Arriving writes wait only for older locks, so a busy item cannot hold up the link.
- A transaction's items get its commit time, so finishing late replaces nothing newer.

A round compares keys and not digests of ranges, because most ranges differ while clients write.
Writes are not throttled while a Region is unavailable, because a global table exists to serve then.
"""
