"""The links between Regions: frames over mutual TLS, for batches, messages and clients' requests.

In: calls of senders, of `membership/` and of the servers. Out: the same calls at the other Region's
port. Nothing is sent twice here, and no link exists before it is needed.
"""
