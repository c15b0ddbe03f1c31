"""The cache: a stage of a gateway, with ports of its own, that storage nodes keep fresh."""
