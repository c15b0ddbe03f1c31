# Azure Kubernetes Service, with nodes in zones 1, 2 and 3. Apply storage-class.yaml first.
# This has not been run: docs/production/platforms.md.
pool:
  spec:
    volume: {size: 128Gi, storageClassName: stator-premium-lrs}
