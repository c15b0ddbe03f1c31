"""Who steers a cluster: it keeps the catalog, asks the planner, and has pods act.

In: reports, table operations, and requests of people and of the operator. Out: actions for pods.
"""
