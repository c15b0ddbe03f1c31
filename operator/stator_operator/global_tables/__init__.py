"""GlobalTable objects: a pure planner, and the reconcile that calls the supervisor."""
