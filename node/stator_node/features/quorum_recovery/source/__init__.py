"""A storage node's side of a recovery: it seals its replicas, and lets them be read."""
