# Three cache nodes before the pool `default`, one in each zone.
apiVersion: stator.dev/v1alpha1
kind: Cache
metadata:
  name: shop
spec:
  pool: default
  nodes: 3
  memory: 256Mi
  queryTtlMillis: 60000
