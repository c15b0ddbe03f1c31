# One storage pod in each of three zones, and one gateway.
apiVersion: stator.dev/v1alpha1
kind: StoragePool
metadata:
  name: default
spec:
  # The zones of kind-config.yaml. To see yours: kubectl get nodes -L topology.kubernetes.io/zone
  zones: [zone-1, zone-2, zone-3]
  podsPerZone: 1
  volume: {size: 10Gi}
  gateway:
    replicas: 1
