"""The transport between pods: frames over TCP, many partitions' messages in one write.

In: Raft's messages and requests, each for a node. Out: the same at that node, and the answer or a
notice that none came. Used by every process of a cluster: `links.py` asks, `server.py` answers.
"""
