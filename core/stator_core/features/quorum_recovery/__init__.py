"""Decides a recovery: a restore whose source is the replicas that have survived a lost quorum.

`plan.py` finds in the nodes' surveys (`survey.py`) what is lost, and `answers.py` says it. A
confirmed plan becomes a `recovery.py`, which seals the sources. `sources.py` chooses the replica
from which each range is read, `transactions.py` ends what was open, and `copies.py` describes the
new tables. `acceptance.py` ends the seals whose job is lost. The node's package of this name
carries it out. See docs/design/quorum-recovery.md.
"""
