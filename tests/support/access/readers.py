"""What each operation requires, as a gateway with all features reads it."""

from stator_node.processes.features import Features

READERS = Features().access.readers()
