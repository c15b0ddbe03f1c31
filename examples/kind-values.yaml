# The chart's values for the cluster of kind-config.yaml: a pool that fits a laptop.
image:
  # `kind load docker-image` has put it on the nodes.
  pullPolicy: Never
operator:
  replicas: 1
  # New code reaches all pods sooner.
  settledSeconds: 5
pool:
  spec:
    zones: [zone-1, zone-2, zone-3]
    volume: {size: 1Gi}
    gateway:
      replicas: 1
