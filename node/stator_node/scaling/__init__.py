"""Auto scaling, where the catalog is: the shell around `stator_core.scaling`.

In: its operations, the wishes of `Table` objects, and the units consumed. Out: UpdateTable,
as a client would ask it. Wired by `commands/oversight.py`.
"""
