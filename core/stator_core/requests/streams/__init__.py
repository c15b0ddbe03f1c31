"""The four requests of DynamoDB Streams.

In: JSON, from the node's `operations/`. Out: a checked request, and the shape of its answer.
"""
