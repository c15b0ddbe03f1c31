"""One module for each kind of object that the operator makes: from a `Pool` to a dictionary.

In: a pool, as `resources/` reads it. Out: its children as they should be. Called by `pools/`, which
applies them; nothing here speaks to the API.
"""
