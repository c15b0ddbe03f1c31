"""`stator access`: asking a gateway who may do what."""
