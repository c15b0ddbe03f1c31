"""The servers that `stator` starts. Each makes its roles, adds the features, and runs them.

local.py, local_zones.py   control and gateway; the items are here, or in three child processes
gateway.py                 gateway
storage.py                 storage
supervisor.py              control
quorum_recovery/           what `local_zones.py` does when its nodes are sealed

Every gateway role is served by `serving.py`, and a cluster's control role is made by `control.py`.
Only this package decides between one process and a cluster (`roles/feature.py`).
"""

from stator_node.migrations.converters import install_converters

install_converters()
