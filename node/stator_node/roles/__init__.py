"""The three roles that a process can play, and how a feature adds to them.

The **gateway** takes requests, a **storage** node holds replicas, and **control** holds the
catalog. A process makes its roles, lets each feature add to them, and starts them.
"""
