# The chart's pool sizes itself: docs/production/auto-scale-a-pool.md.
pool:
  spec:
    autoScaling: {minPodsPerZone: 1, maxPodsPerZone: 10}
    volume: {size: 100Gi, whenScaled: Delete}
    # The targets are shares of the requests: docs/production/sizing.md#when-pods-need-more.
    resources:
      requests: {cpu: "1", memory: 2Gi}
    gateway:
      resources:
        requests: {cpu: "1"}
      # This needs the cluster's metrics API.
      autoScaling: {minReplicas: 3, maxReplicas: 20}
