"""Runs transactions: as one batch in one process, or in two phases over partitions.

In: checked actions, through `operations/transaction_engine.py`. `one_process.py` is the engine of
one process. In a cluster a gateway runs `coordinator.py`, leaders answer in `participant.py`, and
`recovery.py` ends what a gateway has left.
"""
