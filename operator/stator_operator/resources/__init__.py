"""The custom resources: their schemas, and their objects read into types.

Used by the planners, and by `install/`, which writes the CRDs.
"""
