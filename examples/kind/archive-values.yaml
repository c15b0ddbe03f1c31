# The chart's values for the server of object-store.yaml. kind.sh makes both Secrets.
pool:
  spec:
    archive:
      url: s3://archive/stator
      endpoint: http://object-store.stator-system.svc:8333
      region: us-east-1
      credentialsSecretName: store-credentials
      keysSecretName: archive-keys
