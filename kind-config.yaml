# A cluster for a laptop, which `make kind` creates. Three workers stand for three zones, by the
# label that storage pools spread over.
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
name: stator
nodes:
  - role: control-plane
  - role: worker
    labels:
      topology.kubernetes.io/zone: zone-1
  - role: worker
    labels:
      topology.kubernetes.io/zone: zone-2
  - role: worker
    labels:
      topology.kubernetes.io/zone: zone-3
