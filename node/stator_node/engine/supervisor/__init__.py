"""A cluster's control plane: keeps the catalog, runs the planner, and sends its actions to pods.

`election.py` makes a supervisor the leader, and `system_partition/` explains why only one can
write. Then `supervisor.py` turns the nodes' reports into actions, and `requests.py` answers people
and gateways.

A supervisor may die or act late at any moment, and do no harm. It records new ids before any node
hears of them. Its actions name the partition's epochs or term, and a leader that has moved on
refuses them (`storage_node/requests/control_requests.py`). Without that, a late request to remove a
learner could remove what has since become the third voter. See docs/design/supervisor.md.
"""
