"""GlobalTable objects: a pure planner, and the shell that tells the supervisor."""
