# A small pool for production: docs/production/small-pool.md. Change the lines that say "yours".
# Its pods have the default sizes.
image:
  repository: localhost/stator  # yours
pool:
  spec:
    volume:
      size: 25Gi
      storageClassName: encrypted  # yours
    archive:
      url: s3://my-bucket/stator  # yours
      region: eu-central-1  # yours
      credentialsSecretName: store-credentials
      keysSecretName: archive-keys
    encryption:
      keysSecretName: encryption-keys
    gateway:
      tlsSecretName: default-tls  # The operator makes and renews it.
    enforceCapacity: true
networkPolicy:
  metricsNamespaces: [monitoring]  # yours: where Prometheus runs
podMonitor:
  enabled: true
  labels: {release: prometheus}  # yours: what your Prometheus selects
prometheusRule:
  enabled: true
  labels: {release: prometheus}  # yours: the same
