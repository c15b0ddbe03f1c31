"""The command line: parses arguments and prints. `processes/` has the servers that it starts.

Begin with `commands.py`, which names the module that runs each command.
"""

from stator_node.migrations.converters import install_converters

install_converters()
