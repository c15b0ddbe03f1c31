"""The users, roles, keys and policies of `stator local --access`.

In: a file or directory that people write. Out: the declared part of the account, at the start and
after each change. What the manifests mean is in `stator_core.features.access.manifests`, as it is
for Kubernetes.
"""
