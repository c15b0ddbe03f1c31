# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: caches.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: Cache
    listKind: CacheList
    plural: caches
    singular: cache
    shortNames:
    - dax
    categories:
    - stator
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.nodes
        statusReplicasPath: .status.nodes
        labelSelectorPath: .status.selector
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - name: Nodes
      type: integer
      jsonPath: .spec.nodes
    - name: Serving
      type: integer
      jsonPath: .status.readyNodes
    - name: Memory
      type: string
      jsonPath: .spec.memory
    - name: Endpoint
      type: string
      jsonPath: .status.endpoint
    - name: Pool
      type: string
      jsonPath: .spec.pool
      priority: 1
    - name: Staleness
      type: string
      jsonPath: .spec.staleness
      priority: 1
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Nodes that keep a pool's items and queries, for DAX's clients and every SDK.
        required:
        - spec
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            description: The nodes that are wanted.
            properties:
              pool:
                type: string
                description: The StoragePool whose tables it keeps.
                minLength: 1
                maxLength: 30
                pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                default: default
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: pool cannot be changed
              nodes:
                type: integer
                format: int64
                description: How many pods there are, spread over zones.
                minimum: 1
                maximum: 11
                default: 3
              memory:
                type: string
                description: The most that each node keeps. It is added to the memory of `resources`.
                minLength: 1
                maxLength: 20
                default: 256Mi
                x-kubernetes-validations:
                - rule: isQuantity(self)
                  message: must be a quantity such as 500m or 10Gi
                - rule: '!isQuantity(self) || (quantity(self).compareTo(quantity(''1Mi'')) >= 0 && quantity(self).compareTo(quantity(''1Ti''))
                    <= 0)'
                  message: must be between 1Mi and 1Ti
              resources:
                type: object
                description: 'What a pod has on top of `memory`. Default: a gateway''s.'
                properties:
                  requests:
                    type: object
                    description: What a pod is sure to have.
                    properties:
                      cpu:
                        type: string
                        description: CPU time, in cores.
                        minLength: 1
                        maxLength: 20
                        default: 150m
                        x-kubernetes-validations:
                        - rule: isQuantity(self)
                          message: must be a quantity such as 500m or 10Gi
                      memory:
                        type: string
                        description: Memory.
                        minLength: 1
                        maxLength: 20
                        default: 256Mi
                        x-kubernetes-validations:
                        - rule: isQuantity(self)
                          message: must be a quantity such as 500m or 10Gi
                    default: {}
                  limits:
                    type: object
                    description: What a pod may not go beyond.
                    properties:
                      cpu:
                        type: string
                        description: CPU time, in cores.
                        minLength: 1
                        maxLength: 20
                        x-kubernetes-validations:
                        - rule: isQuantity(self)
                          message: must be a quantity such as 500m or 10Gi
                      memory:
                        type: string
                        description: Memory.
                        minLength: 1
                        maxLength: 20
                        x-kubernetes-validations:
                        - rule: isQuantity(self)
                          message: must be a quantity such as 500m or 10Gi
              itemTtlMillis:
                type: integer
                format: int64
                description: How long an item is kept. 0 is for ever.
                minimum: 0
                maximum: 315360000000
                default: 300000
              queryTtlMillis:
                type: integer
                format: int64
                description: How long a page of a Query or Scan is kept. 0 keeps none.
                minimum: 0
                maximum: 315360000000
                default: 300000
              staleness:
                type: string
                description: 'Fresh: every write is seen. Dax: old queries are served, and writes that
                  go past a node are missed, until their time to live ends.'
                enum:
                - Fresh
                - Dax
                default: Fresh
              tls:
                type: object
                description: Whether clients speak daxs:// and HTTPS.
                properties:
                  enabled:
                    type: boolean
                    description: It cannot be changed, since the port changes with it.
                    default: false
                  secretName:
                    type: string
                    description: The Secret (kubernetes.io/tls) of the certificate that clients are shown.
                      Without it they are shown the pool's own, which ca.crt of POOL-tls verifies.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                default:
                  enabled: false
                x-kubernetes-validations:
                - rule: self.enabled == oldSelf.enabled
                  message: TLS cannot be changed
                  fieldPath: .enabled
                - rule: self.enabled || !has(self.secretName)
                  message: 'it needs enabled: true'
                  fieldPath: .secretName
          status:
            type: object
            description: How it is.
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: The newest generation of the spec that the operator has seen.
                minimum: 0
              endpoint:
                type: string
                description: The URL for DAX's clients.
                maxLength: 256
              httpEndpoint:
                type: string
                description: The URL for every other SDK.
                maxLength: 256
              nodes:
                type: integer
                format: int64
                description: How many pods there are.
                minimum: 0
              readyNodes:
                type: integer
                format: int64
                description: How many of them serve.
                minimum: 0
              selector:
                type: string
                description: The labels of its pods.
                maxLength: 512
              pods:
                type: array
                description: Its nodes.
                items:
                  type: object
                  description: A node.
                  properties:
                    name:
                      type: string
                      description: Its pod's name, which is its NodeId.
                      maxLength: 253
                    zone:
                      type: string
                      description: Its zone, where Kubernetes gives it to pods.
                      maxLength: 63
                    address:
                      type: string
                      description: Its pod's address.
                      maxLength: 64
                    ready:
                      type: boolean
                      description: Whether it serves.
                    creationTime:
                      type: string
                      description: When its pod was made.
                      format: date-time
                  required:
                  - name
                maxItems: 22
                x-kubernetes-list-type: atomic
              conditions:
                type: array
                description: What is so at present, each with its reason and what to do about it.
                items:
                  type: object
                  description: One statement and whether it is true.
                  properties:
                    type:
                      type: string
                      description: What the statement is about.
                      maxLength: 316
                    status:
                      type: string
                      description: Whether it is true.
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                    observedGeneration:
                      type: integer
                      format: int64
                      description: The generation of the spec that this was said of.
                      minimum: 0
                    lastTransitionTime:
                      type: string
                      description: When the status last changed.
                      format: date-time
                    reason:
                      type: string
                      description: Why, in one word.
                      minLength: 1
                      maxLength: 1024
                    message:
                      type: string
                      description: Why, for people, and what to change.
                      maxLength: 32768
                  required:
                  - type
                  - status
                  - lastTransitionTime
                  - reason
                  - message
                maxItems: 32
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
            default:
              observedGeneration: 0
        x-kubernetes-validations:
        - rule: size(self.metadata.name) <= 20 && self.metadata.name.matches('^[a-z](-?[a-z0-9])*$')
          message: as in DAX, a name has up to 20 letters, digits and single hyphens, and a letter first
