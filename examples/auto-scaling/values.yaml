# The chart's pool sizes itself: docs/production/auto-scale-a-pool.md.
pool:
  spec:
    autoScaling: {minPodsPerZone: 1, maxPodsPerZone: 10}
    volume: {size: 100Gi, whenScaled: Delete}
    resources:
      requests: {cpu: "1", memory: 2Gi}
    gateway:
      # This needs the cluster's metrics API.
      autoScaling: {minReplicas: 3, maxReplicas: 20}
