"""TransactWriteItems and TransactGetItems: from a JSON body to checked actions, and their answers.

How actions become one change is decided in `stator_core.engine.transactions`.
"""
