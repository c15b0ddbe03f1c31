"""A cluster's control plane: keeps the catalog, runs the planner, and sends its actions to pods.

In: reports, table operations, and requests of people and of the operator. Out: actions for pods.
"""
