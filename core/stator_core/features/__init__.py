"""What Stator has beside tables and items. The node's feature of the same name does the I/O."""
