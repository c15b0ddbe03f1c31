"""Evaluates writes and makes them durable, by one sync or by a quorum.

In: checked requests, from `operations/`. Out: answers, once what they say cannot be lost.
"""
