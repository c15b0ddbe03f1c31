"""Tables' keys for a server in memory whose test is not about the keys themselves."""

from stator_node.engine.tables.keys import Keys


class AnyKeys(Keys):
    """Every key exists, and everything counts as encrypted."""

    encrypts = True

    def state(self, name):
        return "Enabled"

    def selected(self, table):
        return table

    def encrypted(self):
        return "ENABLED"
