# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: storagepools.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: StoragePool
    listKind: StoragePoolList
    plural: storagepools
    singular: storagepool
    shortNames:
    - spool
    categories:
    - stator
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.podsPerZone
        statusReplicasPath: .status.podsPerZone
        labelSelectorPath: .status.selector
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - name: Zones
      type: string
      jsonPath: .spec.zones
    - name: Per Zone
      type: integer
      jsonPath: .spec.podsPerZone
    - name: Pods
      type: integer
      jsonPath: .status.pods
    - name: Serving
      type: integer
      jsonPath: .status.readyPods
    - name: Volume
      type: string
      jsonPath: .spec.volume.size
    - name: Region
      type: string
      jsonPath: .spec.region.name
      priority: 1
    - name: Archiving
      type: string
      jsonPath: .status.conditions[?(@.type=="Archiving")].status
      priority: 1
    - name: Image
      type: string
      jsonPath: .status.image
      priority: 1
    - name: Generation
      type: integer
      jsonPath: .metadata.generation
      priority: 1
    - name: Observed
      type: integer
      jsonPath: .status.observedGeneration
      priority: 1
    - name: Reason
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      priority: 1
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Storage pods over zones, and the gateway before them.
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
            description: The pods that are wanted.
            properties:
              zones:
                type: array
                description: The zones, by the values of the nodes' zone label. The pods of one that is
                  taken out leave once the other zones have their data. Without them, a StoragePool gets
                  the first three that nodes stand in.
                items:
                  type: string
                  description: A zone.
                  minLength: 1
                  maxLength: 63
                  pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                maxItems: 9
                x-kubernetes-list-type: set
                minItems: 3
              zoneKey:
                type: string
                description: The label of nodes that says their zone.
                minLength: 1
                maxLength: 317
                pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                default: topology.kubernetes.io/zone
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: zoneKey cannot be changed
              podsPerZone:
                type: integer
                format: int64
                description: How many storage pods each zone has. Those that are to go are emptied first.
                minimum: 1
                maximum: 100
                default: 1
              autoScaling:
                type: object
                description: Has the number of storage pods follow load and data. podsPerZone is then
                  only the first size.
                properties:
                  minPodsPerZone:
                    type: integer
                    format: int64
                    description: The fewest pods of a zone.
                    minimum: 1
                    maximum: 100
                  maxPodsPerZone:
                    type: integer
                    format: int64
                    description: The most pods of a zone.
                    minimum: 1
                    maximum: 100
                  targetCpuPercent:
                    type: integer
                    format: int64
                    description: What a pod is to take of the CPU that it requests, or of one core if
                      that is less. Over 100, pods are expected to get more than they request.
                    minimum: 10
                    maximum: 10000
                    default: 70
                  targetDiskPercent:
                    type: integer
                    format: int64
                    description: How full volumes are to be.
                    minimum: 10
                    maximum: 70
                    default: 60
                  targetOperationsPerSecond:
                    type: integer
                    format: int64
                    description: How many keys a pod is to read or write in a second. Without it, any
                      number.
                    minimum: 1
                    maximum: 1000000
                  scaleOutAfterSeconds:
                    type: integer
                    format: int64
                    description: Pods are added when the load has been over a target for so long in all,
                      within three times as long.
                    minimum: 10
                    maximum: 3600
                    default: 120
                  scaleInAfterSeconds:
                    type: integer
                    format: int64
                    description: A pod leaves when it has not been needed for so long; the next a sixth
                      of that later.
                    minimum: 30
                    maximum: 86400
                    default: 3600
                required:
                - minPodsPerZone
                - maxPodsPerZone
                x-kubernetes-validations:
                - rule: self.minPodsPerZone <= self.maxPodsPerZone
                  message: minPodsPerZone is at most maxPodsPerZone
                  fieldPath: .minPodsPerZone
                - rule: self.scaleInAfterSeconds >= 3 * self.scaleOutAfterSeconds
                  message: scaleInAfterSeconds is at least three times scaleOutAfterSeconds
                  fieldPath: .scaleInAfterSeconds
              moves:
                type: object
                description: Limits for copying replicas between storage pods, as in a repair. They are
                  each pod's own.
                properties:
                  perPod:
                    type: integer
                    format: int64
                    description: How many replicas a pod sends at a time, and how many it receives. Without
                      it, 4. A change restarts the supervisors.
                    minimum: 1
                    maximum: 64
                  bytesPerSecond:
                    type: string
                    description: How fast a pod copies, in all its moves together, such as 100Mi. Without
                      it, as fast as it can, but 16Mi a second while clients wait for a CPU. A change
                      restarts the storage pods one by one.
                    minLength: 1
                    maxLength: 20
                    x-kubernetes-validations:
                    - rule: isQuantity(self)
                      message: must be a quantity such as 500m or 10Gi
                    - rule: '!isQuantity(self) || quantity(self).compareTo(quantity(''1Mi'')) >= 0 &&
                        quantity(self).compareTo(quantity(''1Ti'')) <= 0'
                      message: moves have between 1Mi and 1Ti bytes a second
              volume:
                type: object
                description: The volume of each storage pod.
                properties:
                  size:
                    type: string
                    description: How large each volume is. Volumes grow in place. For a smaller size they
                      are replaced one by one, if the data fits.
                    minLength: 1
                    maxLength: 20
                    x-kubernetes-validations:
                    - rule: isQuantity(self)
                      message: must be a quantity such as 500m or 10Gi
                    - rule: '!isQuantity(self) || quantity(self).compareTo(quantity(''1Gi'')) >= 0'
                      message: a volume has at least 1Gi
                  storageClassName:
                    type: string
                    description: The storage class. Without it, the cluster's default. After a change,
                      the volumes are replaced one by one.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  whenScaled:
                    type: string
                    description: What becomes of the volume of a pod that the pool gave up, once it is
                      empty.
                    enum:
                    - Retain
                    - Delete
                    default: Retain
                required:
                - size
              resources:
                type: object
                description: What a storage pod has.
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
                        default: 300m
                        x-kubernetes-validations:
                        - rule: isQuantity(self)
                          message: must be a quantity such as 500m or 10Gi
                      memory:
                        type: string
                        description: Memory.
                        minLength: 1
                        maxLength: 20
                        default: 512Mi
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
                default: {}
              image:
                type: string
                description: The image of all pods. Without it, the operator's own.
                minLength: 1
                maxLength: 512
              formatLevel:
                type: integer
                format: int64
                description: 'Finalizes an upgrade: once all pods are new, the data is raised to this
                  format level. That ends the possibility of a rollback. Lowering or removing it changes
                  nothing. A new pool begins at the newest level of its image, even if this is lower.'
                minimum: 1
                maximum: 4
              nodeSelector:
                type: object
                description: Further labels of the nodes that pods stand on.
                maxProperties: 16
                additionalProperties:
                  type: string
                  maxLength: 63
              tolerations:
                type: array
                description: Taints of nodes that pods may stand on all the same, as in a pod.
                items:
                  type: object
                  description: A taint that is tolerated.
                  properties:
                    key:
                      type: string
                      description: The taint's key. Without it, any.
                      maxLength: 317
                    operator:
                      type: string
                      description: How keys are compared.
                      enum:
                      - Exists
                      - Equal
                      default: Equal
                    value:
                      type: string
                      description: The taint's value.
                      maxLength: 63
                    effect:
                      type: string
                      description: The taint's effect. Without it, any.
                      enum:
                      - NoSchedule
                      - PreferNoSchedule
                      - NoExecute
                  x-kubernetes-validations:
                  - rule: self.operator != 'Exists' || !has(self.value) || self.value == ''
                    message: with the operator Exists there is no value
                    fieldPath: .value
                maxItems: 16
                x-kubernetes-list-type: atomic
              priorityClassName:
                type: string
                description: The PriorityClass of all pods.
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
              affinity:
                type: object
                description: The affinity of all pods.
                properties:
                  nodeAffinity:
                    type: object
                    description: The nodes to run on.
                    properties:
                      requiredDuringSchedulingIgnoredDuringExecution:
                        type: object
                        description: The nodes that are allowed.
                        properties:
                          nodeSelectorTerms:
                            type: array
                            description: One must hold.
                            items:
                              type: object
                              description: Some nodes.
                              properties:
                                matchExpressions:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        - Gt
                                        - Lt
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                            minItems: 1
                        required:
                        - nodeSelectorTerms
                      preferredDuringSchedulingIgnoredDuringExecution:
                        type: array
                        description: What the scheduler prefers.
                        items:
                          type: object
                          description: A preference.
                          properties:
                            weight:
                              type: integer
                              format: int64
                              description: How much it counts.
                              minimum: 1
                              maximum: 100
                            preference:
                              type: object
                              description: Some nodes.
                              properties:
                                matchExpressions:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                        - Gt
                                        - Lt
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                          required:
                          - weight
                          - preference
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                  podAffinity:
                    type: object
                    description: The pods to run near.
                    properties:
                      requiredDuringSchedulingIgnoredDuringExecution:
                        type: array
                        description: All must hold.
                        items:
                          type: object
                          description: Some pods.
                          properties:
                            topologyKey:
                              type: string
                              description: The label of nodes that names their domain.
                              minLength: 1
                              maxLength: 317
                            labelSelector:
                              type: object
                              description: The pods that count. Without it, the pool's pods of the same
                                component.
                              properties:
                                matchLabels:
                                  type: object
                                  description: All must match.
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 63
                                matchExpressions:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                            matchLabelKeys:
                              type: array
                              description: Only pods that share these labels' values count.
                              items:
                                type: string
                                description: A label's key.
                                minLength: 1
                                maxLength: 317
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                            mismatchLabelKeys:
                              type: array
                              description: Only pods that differ in these count.
                              items:
                                type: string
                                description: A label's key.
                                minLength: 1
                                maxLength: 317
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                            namespaces:
                              type: array
                              description: Their namespaces.
                              items:
                                type: string
                                description: A namespace.
                                minLength: 1
                                maxLength: 253
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                            namespaceSelector:
                              type: object
                              description: Their namespaces, by label.
                              properties:
                                matchLabels:
                                  type: object
                                  description: All must match.
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 63
                                matchExpressions:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                          required:
                          - topologyKey
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                      preferredDuringSchedulingIgnoredDuringExecution:
                        type: array
                        description: What the scheduler prefers.
                        items:
                          type: object
                          description: A preference.
                          properties:
                            weight:
                              type: integer
                              format: int64
                              description: How much it counts.
                              minimum: 1
                              maximum: 100
                            podAffinityTerm:
                              type: object
                              description: Some pods.
                              properties:
                                topologyKey:
                                  type: string
                                  description: The label of nodes that names their domain.
                                  minLength: 1
                                  maxLength: 317
                                labelSelector:
                                  type: object
                                  description: The pods that count. Without it, the pool's pods of the
                                    same component.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                matchLabelKeys:
                                  type: array
                                  description: Only pods that share these labels' values count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  type: array
                                  description: Only pods that differ in these count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaces:
                                  type: array
                                  description: Their namespaces.
                                  items:
                                    type: string
                                    description: A namespace.
                                    minLength: 1
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  type: object
                                  description: Their namespaces, by label.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                              required:
                              - topologyKey
                          required:
                          - weight
                          - podAffinityTerm
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                  podAntiAffinity:
                    type: object
                    description: The pods to stay away from.
                    properties:
                      requiredDuringSchedulingIgnoredDuringExecution:
                        type: array
                        description: All must hold.
                        items:
                          type: object
                          description: Some pods.
                          properties:
                            topologyKey:
                              type: string
                              description: The label of nodes that names their domain.
                              minLength: 1
                              maxLength: 317
                            labelSelector:
                              type: object
                              description: The pods that count. Without it, the pool's pods of the same
                                component.
                              properties:
                                matchLabels:
                                  type: object
                                  description: All must match.
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 63
                                matchExpressions:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                            matchLabelKeys:
                              type: array
                              description: Only pods that share these labels' values count.
                              items:
                                type: string
                                description: A label's key.
                                minLength: 1
                                maxLength: 317
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                            mismatchLabelKeys:
                              type: array
                              description: Only pods that differ in these count.
                              items:
                                type: string
                                description: A label's key.
                                minLength: 1
                                maxLength: 317
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                            namespaces:
                              type: array
                              description: Their namespaces.
                              items:
                                type: string
                                description: A namespace.
                                minLength: 1
                                maxLength: 253
                                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                            namespaceSelector:
                              type: object
                              description: Their namespaces, by label.
                              properties:
                                matchLabels:
                                  type: object
                                  description: All must match.
                                  maxProperties: 16
                                  additionalProperties:
                                    type: string
                                    maxLength: 63
                                matchExpressions:
                                  type: array
                                  description: All must hold.
                                  items:
                                    type: object
                                    description: A requirement.
                                    properties:
                                      key:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      operator:
                                        type: string
                                        description: How it is compared.
                                        enum:
                                        - In
                                        - NotIn
                                        - Exists
                                        - DoesNotExist
                                      values:
                                        type: array
                                        description: What it is compared with.
                                        items:
                                          type: string
                                          description: A value.
                                          maxLength: 253
                                        maxItems: 256
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                          required:
                          - topologyKey
                        maxItems: 16
                        x-kubernetes-list-type: atomic
                      preferredDuringSchedulingIgnoredDuringExecution:
                        type: array
                        description: What the scheduler prefers.
                        items:
                          type: object
                          description: A preference.
                          properties:
                            weight:
                              type: integer
                              format: int64
                              description: How much it counts.
                              minimum: 1
                              maximum: 100
                            podAffinityTerm:
                              type: object
                              description: Some pods.
                              properties:
                                topologyKey:
                                  type: string
                                  description: The label of nodes that names their domain.
                                  minLength: 1
                                  maxLength: 317
                                labelSelector:
                                  type: object
                                  description: The pods that count. Without it, the pool's pods of the
                                    same component.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                matchLabelKeys:
                                  type: array
                                  description: Only pods that share these labels' values count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  type: array
                                  description: Only pods that differ in these count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaces:
                                  type: array
                                  description: Their namespaces.
                                  items:
                                    type: string
                                    description: A namespace.
                                    minLength: 1
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  type: object
                                  description: Their namespaces, by label.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                              required:
                              - topologyKey
                          required:
                          - weight
                          - podAffinityTerm
                        maxItems: 16
                        x-kubernetes-list-type: atomic
              topologySpreadConstraints:
                type: array
                description: The spread of all pods. Each replaces the operator's preference for its topologyKey.
                items:
                  type: object
                  description: A constraint.
                  properties:
                    topologyKey:
                      type: string
                      description: The label of nodes that names their domain.
                      minLength: 1
                      maxLength: 317
                    maxSkew:
                      type: integer
                      format: int64
                      description: By how many pods two domains may differ.
                      minimum: 1
                      maximum: 1000
                    whenUnsatisfiable:
                      type: string
                      description: Whether it is a rule or a preference.
                      enum:
                      - DoNotSchedule
                      - ScheduleAnyway
                    labelSelector:
                      type: object
                      description: The pods that count. Without it, the pool's pods of the same component.
                      properties:
                        matchLabels:
                          type: object
                          description: All must match.
                          maxProperties: 16
                          additionalProperties:
                            type: string
                            maxLength: 63
                        matchExpressions:
                          type: array
                          description: All must hold.
                          items:
                            type: object
                            description: A requirement.
                            properties:
                              key:
                                type: string
                                description: A label's key.
                                minLength: 1
                                maxLength: 317
                              operator:
                                type: string
                                description: How it is compared.
                                enum:
                                - In
                                - NotIn
                                - Exists
                                - DoesNotExist
                              values:
                                type: array
                                description: What it is compared with.
                                items:
                                  type: string
                                  description: A value.
                                  maxLength: 253
                                maxItems: 256
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                    matchLabelKeys:
                      type: array
                      description: Only pods that share these labels' values count.
                      items:
                        type: string
                        description: A label's key.
                        minLength: 1
                        maxLength: 317
                      maxItems: 16
                      x-kubernetes-list-type: atomic
                    minDomains:
                      type: integer
                      format: int64
                      description: How many domains there must be.
                      minimum: 1
                      maximum: 1000
                    nodeAffinityPolicy:
                      type: string
                      description: Whether affinity excludes nodes.
                      enum:
                      - Honor
                      - Ignore
                    nodeTaintsPolicy:
                      type: string
                      description: Whether taints exclude nodes.
                      enum:
                      - Honor
                      - Ignore
                  required:
                  - topologyKey
                  - maxSkew
                  - whenUnsatisfiable
                maxItems: 8
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - topologyKey
                - whenUnsatisfiable
              serviceAccountName:
                type: string
                description: The ServiceAccount of all pods, by which a cloud knows them. They get no
                  token for the Kubernetes API.
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
              podLabels:
                type: object
                description: Further labels of all pods.
                maxProperties: 32
                additionalProperties:
                  type: string
                  maxLength: 63
                x-kubernetes-validations:
                - rule: self.all(key, !key.startsWith('stator.dev/'))
                  message: keys that begin with stator.dev/ are the operator's
                - rule: '!(''app.kubernetes.io/name'' in self) && !(''app.kubernetes.io/component'' in
                    self) && !(''app.kubernetes.io/instance'' in self) && !(''app.kubernetes.io/managed-by''
                    in self)'
                  message: the operator sets the labels app.kubernetes.io/name, app.kubernetes.io/component,
                    app.kubernetes.io/instance, app.kubernetes.io/managed-by
              podAnnotations:
                type: object
                description: Annotations of all pods.
                maxProperties: 32
                additionalProperties:
                  type: string
                  maxLength: 4096
                x-kubernetes-validations:
                - rule: self.all(key, !key.startsWith('stator.dev/'))
                  message: keys that begin with stator.dev/ are the operator's
              env:
                type: array
                description: Further environment variables of all pods.
                items:
                  type: object
                  description: A variable, as in a container.
                  properties:
                    name:
                      type: string
                      description: Its name.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                      x-kubernetes-validations:
                      - rule: '!(self in [''POD_IP'', ''POD_NAME'', ''STATOR_ZONE''])'
                        message: the operator sets POD_IP, POD_NAME, STATOR_ZONE
                    value:
                      type: string
                      description: Its value.
                      maxLength: 4096
                    valueFrom:
                      type: object
                      description: Where its value is.
                      properties:
                        secretKeyRef:
                          type: object
                          description: An entry of a Secret.
                          properties:
                            name:
                              type: string
                              description: The Secret.
                              minLength: 1
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            key:
                              type: string
                              description: The entry.
                              minLength: 1
                              maxLength: 253
                              pattern: ^[-\w][-\w.]*$|^\.[-\w][-\w.]*$
                            optional:
                              type: boolean
                              description: Whether pods start without it.
                          required:
                          - name
                          - key
                        configMapKeyRef:
                          type: object
                          description: An entry of a ConfigMap.
                          properties:
                            name:
                              type: string
                              description: The ConfigMap.
                              minLength: 1
                              maxLength: 253
                              pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                            key:
                              type: string
                              description: The entry.
                              minLength: 1
                              maxLength: 253
                              pattern: ^[-\w][-\w.]*$|^\.[-\w][-\w.]*$
                            optional:
                              type: boolean
                              description: Whether pods start without it.
                          required:
                          - name
                          - key
                      x-kubernetes-validations:
                      - rule: has(self.secretKeyRef) != has(self.configMapKeyRef)
                        message: valueFrom has either secretKeyRef or configMapKeyRef
                  required:
                  - name
                  x-kubernetes-validations:
                  - rule: '!has(self.value) || !has(self.valueFrom)'
                    message: a variable has a value or valueFrom
                maxItems: 32
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
              caBundle:
                type: object
                description: Certificate authorities in PEM that pods trust besides the image's, such
                  as that of the object store. Pods read them when they start.
                properties:
                  configMapName:
                    type: string
                    description: The ConfigMap that has them.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  secretName:
                    type: string
                    description: The Secret that has them.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  key:
                    type: string
                    description: The entry.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[-\w][-\w.]*$|^\.[-\w][-\w.]*$
                    default: ca.crt
                x-kubernetes-validations:
                - rule: has(self.configMapName) != has(self.secretName)
                  message: caBundle has either configMapName or secretName
              ipFamilyPolicy:
                type: string
                description: 'That of the Services for clients and Regions. With two families, storage
                  pods and the supervisor listen on both too. Without it, SingleStack: the cluster''s
                  first family.'
                enum:
                - SingleStack
                - PreferDualStack
                - RequireDualStack
              networkPolicy:
                type: object
                description: The NetworkPolicies of the pool and its caches.
                properties:
                  enabled:
                    type: boolean
                    description: Whether there are any. Without it there are. False removes them, and
                      every pod of the cluster can then connect to the storage pods and supervisors.
              linkCompression:
                type: boolean
                description: Whether links to other zones and Regions use zstd streams. Without it they
                  do. A change restarts the pods one by one.
              gateway:
                type: object
                description: The pods that clients speak to.
                properties:
                  replicas:
                    type: integer
                    format: int64
                    description: How many gateway pods there are. With one for each zone, clients stay
                      in their zone.
                    minimum: 1
                    maximum: 100
                    default: 3
                  autoScaling:
                    type: object
                    description: Has a HorizontalPodAutoscaler set the number of gateways, in place of
                      replicas. It needs the cluster's metrics API.
                    properties:
                      minReplicas:
                        type: integer
                        format: int64
                        description: The fewest gateways. Keep one for each zone.
                        minimum: 1
                        maximum: 100
                        default: 3
                      maxReplicas:
                        type: integer
                        format: int64
                        description: The most gateways.
                        minimum: 1
                        maximum: 100
                      targetCpuPercent:
                        type: integer
                        format: int64
                        description: What a pod is to take of the CPU that it requests, or of one core
                          if that is less. Over 100, pods are expected to get more than they request.
                        minimum: 10
                        maximum: 10000
                        default: 70
                    required:
                    - maxReplicas
                    x-kubernetes-validations:
                    - rule: self.minReplicas <= self.maxReplicas
                      message: minReplicas is at most maxReplicas, and 3 unless you set it
                      fieldPath: .minReplicas
                  resources:
                    type: object
                    description: What a gateway pod has.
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
                    default: {}
                  tlsSecretName:
                    type: string
                    description: The Secret (kubernetes.io/tls) of the certificate that clients are shown;
                      without it gateways speak plainly. POOL-tls is the pool's own, which its ca.crt
                      verifies.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  deduplicateRetries:
                    type: boolean
                    description: Whether a write is done once however often an SDK retries it. Makes writes
                      slower.
                  service:
                    type: object
                    description: The Service POOL-gateway, which clients connect to. A change restarts
                      no pod.
                    properties:
                      type:
                        type: string
                        description: Its type.
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        default: ClusterIP
                      annotations:
                        type: object
                        description: Its annotations, as load balancers read them.
                        maxProperties: 32
                        additionalProperties:
                          type: string
                          maxLength: 1024
                      loadBalancerClass:
                        type: string
                        description: The implementation of its load balancer.
                        minLength: 1
                        maxLength: 317
                      loadBalancerSourceRanges:
                        type: array
                        description: Who a load balancer lets in.
                        items:
                          type: string
                          description: A range, such as 10.0.0.0/8.
                          minLength: 1
                          maxLength: 64
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                      allowPlainHttp:
                        type: boolean
                        description: Whether a NodePort or LoadBalancer may serve clients without TLS,
                          as behind a load balancer that ends TLS itself. Without it, they need gateway.tlsSecretName.
                      externalTrafficPolicy:
                        type: string
                        description: With Local, gateways see the addresses of clients outside the cluster.
                        enum:
                        - Cluster
                        - Local
                      nodePorts:
                        type: object
                        description: Its ports on the nodes.
                        properties:
                          http:
                            type: integer
                            format: int64
                            description: Its port on the nodes. Without it, Kubernetes chooses.
                            minimum: 1
                            maximum: 65535
                          grpc:
                            type: integer
                            format: int64
                            description: Its port on the nodes. Without it, Kubernetes chooses.
                            minimum: 1
                            maximum: 65535
                      preferSameZone:
                        type: boolean
                        description: Whether clients stay in their own zone while it has a gateway. Without
                          it, true.
                      sessionAffinity:
                        type: string
                        description: With ClientIP, a client keeps its gateway, and so finds its own writes
                          in indexes even if its zone has several. A new gateway then gets only new clients.
                        enum:
                        - None
                        - ClientIP
                      dnsNames:
                        type: array
                        description: Further names in the certificate POOL-tls.
                        items:
                          type: string
                          description: A DNS name, such as dynamodb.example.com or *.example.com.
                          minLength: 1
                          maxLength: 253
                          pattern: ^(\*\.)?([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?\.)*[a-z]([-a-z0-9]{0,61}[a-z0-9])?$
                          x-kubernetes-validations:
                          - rule: '!self.matches(''-storage[.][^.]+[.]svc$'') && !self.endsWith(''.region.stator'')'
                            message: 'pools and Regions authenticate their pods by such a name: choose
                              another'
                        maxItems: 32
                        x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - rule: self.type == 'LoadBalancer' || !has(self.loadBalancerClass) && !has(self.loadBalancerSourceRanges)
                      message: loadBalancerClass and loadBalancerSourceRanges need the type LoadBalancer
                    - rule: self.type != 'ClusterIP' || !has(self.nodePorts) && !has(self.externalTrafficPolicy)
                      message: nodePorts and externalTrafficPolicy need the type NodePort or LoadBalancer
                    - rule: self.type != 'LoadBalancer' || has(self.loadBalancerClass) || !has(self.annotations)
                        || !('service.beta.kubernetes.io/aws-load-balancer-scheme' in self.annotations)
                        || self.annotations['service.beta.kubernetes.io/aws-load-balancer-scheme'] !=
                        'internal' || 'service.beta.kubernetes.io/aws-load-balancer-type' in self.annotations
                        && self.annotations['service.beta.kubernetes.io/aws-load-balancer-type'] == 'external'
                        || 'service.beta.kubernetes.io/aws-load-balancer-internal' in self.annotations
                      message: 'EKS may make this load balancer public: set loadBalancerClass to service.k8s.aws/nlb,
                        or in Auto Mode to eks.amazonaws.com/nlb'
                  shutdownDelaySeconds:
                    type: integer
                    format: int64
                    description: How long a gateway goes on serving after its pod is deleted, so that
                      load balancers stop sending to it first. Without it, 2, or 30 if the Service is
                      a LoadBalancer.
                    minimum: 1
                    maximum: 600
                  priorityClassName:
                    type: string
                    description: The PriorityClass of gateways and cache nodes, in place of the pool's.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  affinity:
                    type: object
                    description: The affinity of gateways and cache nodes, in place of the pool's.
                    properties:
                      nodeAffinity:
                        type: object
                        description: The nodes to run on.
                        properties:
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: object
                            description: The nodes that are allowed.
                            properties:
                              nodeSelectorTerms:
                                type: array
                                description: One must hold.
                                items:
                                  type: object
                                  description: Some nodes.
                                  properties:
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                maxItems: 16
                                x-kubernetes-list-type: atomic
                                minItems: 1
                            required:
                            - nodeSelectorTerms
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            description: What the scheduler prefers.
                            items:
                              type: object
                              description: A preference.
                              properties:
                                weight:
                                  type: integer
                                  format: int64
                                  description: How much it counts.
                                  minimum: 1
                                  maximum: 100
                                preference:
                                  type: object
                                  description: Some nodes.
                                  properties:
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                            - Gt
                                            - Lt
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                              required:
                              - weight
                              - preference
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                      podAffinity:
                        type: object
                        description: The pods to run near.
                        properties:
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            description: All must hold.
                            items:
                              type: object
                              description: Some pods.
                              properties:
                                topologyKey:
                                  type: string
                                  description: The label of nodes that names their domain.
                                  minLength: 1
                                  maxLength: 317
                                labelSelector:
                                  type: object
                                  description: The pods that count. Without it, the pool's pods of the
                                    same component.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                matchLabelKeys:
                                  type: array
                                  description: Only pods that share these labels' values count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  type: array
                                  description: Only pods that differ in these count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaces:
                                  type: array
                                  description: Their namespaces.
                                  items:
                                    type: string
                                    description: A namespace.
                                    minLength: 1
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  type: object
                                  description: Their namespaces, by label.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                              required:
                              - topologyKey
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            description: What the scheduler prefers.
                            items:
                              type: object
                              description: A preference.
                              properties:
                                weight:
                                  type: integer
                                  format: int64
                                  description: How much it counts.
                                  minimum: 1
                                  maximum: 100
                                podAffinityTerm:
                                  type: object
                                  description: Some pods.
                                  properties:
                                    topologyKey:
                                      type: string
                                      description: The label of nodes that names their domain.
                                      minLength: 1
                                      maxLength: 317
                                    labelSelector:
                                      type: object
                                      description: The pods that count. Without it, the pool's pods of
                                        the same component.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: All must match.
                                          maxProperties: 16
                                          additionalProperties:
                                            type: string
                                            maxLength: 63
                                        matchExpressions:
                                          type: array
                                          description: All must hold.
                                          items:
                                            type: object
                                            description: A requirement.
                                            properties:
                                              key:
                                                type: string
                                                description: A label's key.
                                                minLength: 1
                                                maxLength: 317
                                              operator:
                                                type: string
                                                description: How it is compared.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: What it is compared with.
                                                items:
                                                  type: string
                                                  description: A value.
                                                  maxLength: 253
                                                maxItems: 256
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                          maxItems: 16
                                          x-kubernetes-list-type: atomic
                                    matchLabelKeys:
                                      type: array
                                      description: Only pods that share these labels' values count.
                                      items:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      type: array
                                      description: Only pods that differ in these count.
                                      items:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    namespaces:
                                      type: array
                                      description: Their namespaces.
                                      items:
                                        type: string
                                        description: A namespace.
                                        minLength: 1
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      type: object
                                      description: Their namespaces, by label.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: All must match.
                                          maxProperties: 16
                                          additionalProperties:
                                            type: string
                                            maxLength: 63
                                        matchExpressions:
                                          type: array
                                          description: All must hold.
                                          items:
                                            type: object
                                            description: A requirement.
                                            properties:
                                              key:
                                                type: string
                                                description: A label's key.
                                                minLength: 1
                                                maxLength: 317
                                              operator:
                                                type: string
                                                description: How it is compared.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: What it is compared with.
                                                items:
                                                  type: string
                                                  description: A value.
                                                  maxLength: 253
                                                maxItems: 256
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                          maxItems: 16
                                          x-kubernetes-list-type: atomic
                                  required:
                                  - topologyKey
                              required:
                              - weight
                              - podAffinityTerm
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                      podAntiAffinity:
                        type: object
                        description: The pods to stay away from.
                        properties:
                          requiredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            description: All must hold.
                            items:
                              type: object
                              description: Some pods.
                              properties:
                                topologyKey:
                                  type: string
                                  description: The label of nodes that names their domain.
                                  minLength: 1
                                  maxLength: 317
                                labelSelector:
                                  type: object
                                  description: The pods that count. Without it, the pool's pods of the
                                    same component.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                matchLabelKeys:
                                  type: array
                                  description: Only pods that share these labels' values count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  type: array
                                  description: Only pods that differ in these count.
                                  items:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaces:
                                  type: array
                                  description: Their namespaces.
                                  items:
                                    type: string
                                    description: A namespace.
                                    minLength: 1
                                    maxLength: 253
                                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  maxItems: 16
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  type: object
                                  description: Their namespaces, by label.
                                  properties:
                                    matchLabels:
                                      type: object
                                      description: All must match.
                                      maxProperties: 16
                                      additionalProperties:
                                        type: string
                                        maxLength: 63
                                    matchExpressions:
                                      type: array
                                      description: All must hold.
                                      items:
                                        type: object
                                        description: A requirement.
                                        properties:
                                          key:
                                            type: string
                                            description: A label's key.
                                            minLength: 1
                                            maxLength: 317
                                          operator:
                                            type: string
                                            description: How it is compared.
                                            enum:
                                            - In
                                            - NotIn
                                            - Exists
                                            - DoesNotExist
                                          values:
                                            type: array
                                            description: What it is compared with.
                                            items:
                                              type: string
                                              description: A value.
                                              maxLength: 253
                                            maxItems: 256
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                              required:
                              - topologyKey
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                          preferredDuringSchedulingIgnoredDuringExecution:
                            type: array
                            description: What the scheduler prefers.
                            items:
                              type: object
                              description: A preference.
                              properties:
                                weight:
                                  type: integer
                                  format: int64
                                  description: How much it counts.
                                  minimum: 1
                                  maximum: 100
                                podAffinityTerm:
                                  type: object
                                  description: Some pods.
                                  properties:
                                    topologyKey:
                                      type: string
                                      description: The label of nodes that names their domain.
                                      minLength: 1
                                      maxLength: 317
                                    labelSelector:
                                      type: object
                                      description: The pods that count. Without it, the pool's pods of
                                        the same component.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: All must match.
                                          maxProperties: 16
                                          additionalProperties:
                                            type: string
                                            maxLength: 63
                                        matchExpressions:
                                          type: array
                                          description: All must hold.
                                          items:
                                            type: object
                                            description: A requirement.
                                            properties:
                                              key:
                                                type: string
                                                description: A label's key.
                                                minLength: 1
                                                maxLength: 317
                                              operator:
                                                type: string
                                                description: How it is compared.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: What it is compared with.
                                                items:
                                                  type: string
                                                  description: A value.
                                                  maxLength: 253
                                                maxItems: 256
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                          maxItems: 16
                                          x-kubernetes-list-type: atomic
                                    matchLabelKeys:
                                      type: array
                                      description: Only pods that share these labels' values count.
                                      items:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      type: array
                                      description: Only pods that differ in these count.
                                      items:
                                        type: string
                                        description: A label's key.
                                        minLength: 1
                                        maxLength: 317
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    namespaces:
                                      type: array
                                      description: Their namespaces.
                                      items:
                                        type: string
                                        description: A namespace.
                                        minLength: 1
                                        maxLength: 253
                                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                      maxItems: 16
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      type: object
                                      description: Their namespaces, by label.
                                      properties:
                                        matchLabels:
                                          type: object
                                          description: All must match.
                                          maxProperties: 16
                                          additionalProperties:
                                            type: string
                                            maxLength: 63
                                        matchExpressions:
                                          type: array
                                          description: All must hold.
                                          items:
                                            type: object
                                            description: A requirement.
                                            properties:
                                              key:
                                                type: string
                                                description: A label's key.
                                                minLength: 1
                                                maxLength: 317
                                              operator:
                                                type: string
                                                description: How it is compared.
                                                enum:
                                                - In
                                                - NotIn
                                                - Exists
                                                - DoesNotExist
                                              values:
                                                type: array
                                                description: What it is compared with.
                                                items:
                                                  type: string
                                                  description: A value.
                                                  maxLength: 253
                                                maxItems: 256
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                          maxItems: 16
                                          x-kubernetes-list-type: atomic
                                  required:
                                  - topologyKey
                              required:
                              - weight
                              - podAffinityTerm
                            maxItems: 16
                            x-kubernetes-list-type: atomic
                  topologySpreadConstraints:
                    type: array
                    description: The spread of gateways and cache nodes, in place of the pool's. Each
                      replaces the operator's preference for its topologyKey.
                    items:
                      type: object
                      description: A constraint.
                      properties:
                        topologyKey:
                          type: string
                          description: The label of nodes that names their domain.
                          minLength: 1
                          maxLength: 317
                        maxSkew:
                          type: integer
                          format: int64
                          description: By how many pods two domains may differ.
                          minimum: 1
                          maximum: 1000
                        whenUnsatisfiable:
                          type: string
                          description: Whether it is a rule or a preference.
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                        labelSelector:
                          type: object
                          description: The pods that count. Without it, the pool's pods of the same component.
                          properties:
                            matchLabels:
                              type: object
                              description: All must match.
                              maxProperties: 16
                              additionalProperties:
                                type: string
                                maxLength: 63
                            matchExpressions:
                              type: array
                              description: All must hold.
                              items:
                                type: object
                                description: A requirement.
                                properties:
                                  key:
                                    type: string
                                    description: A label's key.
                                    minLength: 1
                                    maxLength: 317
                                  operator:
                                    type: string
                                    description: How it is compared.
                                    enum:
                                    - In
                                    - NotIn
                                    - Exists
                                    - DoesNotExist
                                  values:
                                    type: array
                                    description: What it is compared with.
                                    items:
                                      type: string
                                      description: A value.
                                      maxLength: 253
                                    maxItems: 256
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                              maxItems: 16
                              x-kubernetes-list-type: atomic
                        matchLabelKeys:
                          type: array
                          description: Only pods that share these labels' values count.
                          items:
                            type: string
                            description: A label's key.
                            minLength: 1
                            maxLength: 317
                          maxItems: 16
                          x-kubernetes-list-type: atomic
                        minDomains:
                          type: integer
                          format: int64
                          description: How many domains there must be.
                          minimum: 1
                          maximum: 1000
                        nodeAffinityPolicy:
                          type: string
                          description: Whether affinity excludes nodes.
                          enum:
                          - Honor
                          - Ignore
                        nodeTaintsPolicy:
                          type: string
                          description: Whether taints exclude nodes.
                          enum:
                          - Honor
                          - Ignore
                      required:
                      - topologyKey
                      - maxSkew
                      - whenUnsatisfiable
                    maxItems: 8
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - topologyKey
                    - whenUnsatisfiable
                  podLabels:
                    type: object
                    description: Further labels of gateways and cache nodes, on top of the pool's.
                    maxProperties: 32
                    additionalProperties:
                      type: string
                      maxLength: 63
                    x-kubernetes-validations:
                    - rule: self.all(key, !key.startsWith('stator.dev/'))
                      message: keys that begin with stator.dev/ are the operator's
                    - rule: '!(''app.kubernetes.io/name'' in self) && !(''app.kubernetes.io/component''
                        in self) && !(''app.kubernetes.io/instance'' in self) && !(''app.kubernetes.io/managed-by''
                        in self)'
                      message: the operator sets the labels app.kubernetes.io/name, app.kubernetes.io/component,
                        app.kubernetes.io/instance, app.kubernetes.io/managed-by
                  podAnnotations:
                    type: object
                    description: Annotations of gateways and cache nodes, on top of the pool's.
                    maxProperties: 32
                    additionalProperties:
                      type: string
                      maxLength: 4096
                    x-kubernetes-validations:
                    - rule: self.all(key, !key.startsWith('stator.dev/'))
                      message: keys that begin with stator.dev/ are the operator's
                default: {}
                x-kubernetes-validations:
                - rule: '!has(self.service) || self.service.type == ''ClusterIP'' || has(self.tlsSecretName)
                    || has(self.service.allowPlainHttp) && self.service.allowPlainHttp'
                  message: 'this Service would serve plain HTTP outside the cluster: set tlsSecretName,
                    or service.allowPlainHttp'
              supervisor:
                type: object
                description: The two pods that change tables and place partitions.
                properties:
                  resources:
                    type: object
                    description: What a supervisor pod has.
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
                            default: 50m
                            x-kubernetes-validations:
                            - rule: isQuantity(self)
                              message: must be a quantity such as 500m or 10Gi
                          memory:
                            type: string
                            description: Memory.
                            minLength: 1
                            maxLength: 20
                            default: 192Mi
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
                    default: {}
              tls:
                type: object
                description: 'How pods know each other: they speak with nobody who has no certificate
                  of their authority.'
                properties:
                  issuedBy:
                    type: string
                    description: 'Who makes the certificates: the Operator, with an authority of its own
                      for each pool; CertManager; or None, and pods speak plainly, which is for trials.
                      It can change between Operator and CertManager while the pool serves.'
                    enum:
                    - Operator
                    - CertManager
                    - None
                    default: Operator
                    x-kubernetes-validations:
                    - rule: (self == 'None') == (oldSelf == 'None')
                      message: issuedBy cannot be changed to or from None, because pods with and without
                        TLS cannot reach each other
                  issuer:
                    type: object
                    description: 'The issuer of cert-manager: one that gives ca.crt.'
                    properties:
                      name:
                        type: string
                        description: Its name.
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      kind:
                        type: string
                        description: Issuer or ClusterIssuer, or another issuer's.
                        maxLength: 63
                        pattern: ^[A-Za-z0-9]*$
                        default: Issuer
                      group:
                        type: string
                        description: The API group of its kind.
                        maxLength: 253
                        pattern: ^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$
                        default: cert-manager.io
                    required:
                    - name
                  certificateDays:
                    type: integer
                    format: int64
                    description: For how many days a certificate is good. It is replaced when a third
                      is left.
                    minimum: 1
                    maximum: 825
                    default: 90
                default:
                  issuedBy: Operator
                x-kubernetes-validations:
                - rule: (self.issuedBy == 'CertManager') == has(self.issuer)
                  message: an issuer is named with issuedBy CertManager, and only with it
                  fieldPath: .issuer
              archive:
                type: object
                description: The object store of backups and point-in-time recovery, also that of exports
                  and imports.
                properties:
                  url:
                    type: string
                    description: 'Bucket and prefix: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX.'
                    maxLength: 512
                    pattern: ^(s3|gs|az)://[a-z0-9][-a-z0-9._]{1,61}[a-z0-9](/[-\w][-\w.]*)*/?$
                  endpoint:
                    type: string
                    description: The store's address, where it is not the cloud's own.
                    maxLength: 512
                    pattern: ^https?://[^\s/@]+(/\S*)?$
                  region:
                    type: string
                    description: The bucket's region.
                    minLength: 1
                    maxLength: 64
                  credentialsSecretName:
                    type: string
                    description: A Secret with entries such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  keysSecretName:
                    type: string
                    description: 'A Secret whose entry `keys` has the keys that encrypt the archive, 32
                      bytes a line in base64 or hex. Keep a copy outside the cluster: nothing is restored
                      without them.'
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  intervalSeconds:
                    type: integer
                    format: int64
                    description: 'How often the latest writes are uploaded. This is the recovery point
                      objective (RPO) for a lost pool: it loses the writes of this long, and of the upload
                      under way. Without it, the pool keeps the interval that it began with: 5 for a new
                      one. A change restarts the supervisors.'
                    minimum: 1
                    maximum: 5
                required:
                - url
                - keysSecretName
              encryption:
                type: object
                description: Encrypts the volumes' data, but for sort keys. It can be added later, and
                  then stays.
                properties:
                  keysSecretName:
                    type: string
                    description: A Secret whose entry `keys` has the keys, 32 bytes a line in base64 or
                      hex; the first wraps. `keys.NAME` is the key NAME of tables. Keep a copy outside
                      the cluster.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  kmsSocketName:
                    type: string
                    description: The socket of a KMS v2 plugin in /var/run/stator-kms of each machine.
                      It replaces the Secret. The namespace must allow hostPath volumes.
                    minLength: 1
                    maxLength: 40
                    pattern: ^[a-z0-9][-a-z0-9._]*$
                  oldKmsSocketName:
                    type: string
                    description: The socket that kmsSocketName named before. It unwraps until the new
                      plugin has wrapped all data keys.
                    minLength: 1
                    maxLength: 40
                    pattern: ^[a-z0-9][-a-z0-9._]*$
                x-kubernetes-validations:
                - rule: has(self.keysSecretName) || has(self.kmsSocketName)
                  message: encryption needs keysSecretName or kmsSocketName
                - rule: '!has(oldSelf.keysSecretName) || has(self.keysSecretName) && self.keysSecretName
                    == oldSelf.keysSecretName'
                  message: 'keysSecretName stays: change the keys in the Secret'
                - rule: has(self.kmsSocketName) || !has(oldSelf.kmsSocketName)
                  message: kmsSocketName cannot be removed
                - rule: '!has(oldSelf.kmsSocketName) || !has(self.kmsSocketName) || self.kmsSocketName
                    == oldSelf.kmsSocketName || has(self.oldKmsSocketName) && self.oldKmsSocketName ==
                    oldSelf.kmsSocketName'
                  message: to change kmsSocketName, give its present value as oldKmsSocketName
                - rule: has(self.kmsSocketName) || !has(self.oldKmsSocketName)
                  message: oldKmsSocketName needs kmsSocketName
              region:
                type: object
                description: Makes the pool a Region of global tables. It can be added later, and then
                  stays.
                properties:
                  name:
                    type: string
                    description: Its name, such as eu-west-1.
                    minLength: 1
                    maxLength: 63
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: a Region's name cannot be changed
                  tlsSecretName:
                    type: string
                    description: A Secret with tls.crt and tls.key for the DNS name NAME.region.stator,
                      and ca.crt, which verifies the other Regions.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  service:
                    type: object
                    description: The Service POOL-region, at whose port 8002 other Regions reach the gateways.
                    properties:
                      type:
                        type: string
                        description: Its type.
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        default: ClusterIP
                      annotations:
                        type: object
                        description: Its annotations, as load balancers read them.
                        maxProperties: 32
                        additionalProperties:
                          type: string
                          maxLength: 1024
                      loadBalancerClass:
                        type: string
                        description: The implementation of its load balancer.
                        minLength: 1
                        maxLength: 317
                      loadBalancerSourceRanges:
                        type: array
                        description: Who a load balancer lets in.
                        items:
                          type: string
                          description: A range, such as 10.0.0.0/8.
                          minLength: 1
                          maxLength: 64
                        maxItems: 64
                        x-kubernetes-list-type: atomic
                      nodePort:
                        type: integer
                        format: int64
                        description: Its port on the nodes. Without it, Kubernetes chooses.
                        minimum: 1
                        maximum: 65535
                    default: {}
                    x-kubernetes-validations:
                    - rule: self.type != 'LoadBalancer' || has(self.loadBalancerClass) || !has(self.annotations)
                        || !('service.beta.kubernetes.io/aws-load-balancer-scheme' in self.annotations)
                        || self.annotations['service.beta.kubernetes.io/aws-load-balancer-scheme'] !=
                        'internal' || 'service.beta.kubernetes.io/aws-load-balancer-type' in self.annotations
                        && self.annotations['service.beta.kubernetes.io/aws-load-balancer-type'] == 'external'
                        || 'service.beta.kubernetes.io/aws-load-balancer-internal' in self.annotations
                      message: 'EKS may make this load balancer public: set loadBalancerClass to service.k8s.aws/nlb,
                        or in Auto Mode to eks.amazonaws.com/nlb'
                required:
                - name
                - tlsSecretName
              telemetry:
                type: object
                description: Where the pods push metrics and traces. A change restarts the pods, one by
                  one.
                properties:
                  otlpEndpoint:
                    type: string
                    description: The collector that takes OTLP over HTTP, such as http://collector.monitoring:4318.
                    maxLength: 512
                    pattern: ^https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-\w./~%]*)?$
                  traceSampleRatio:
                    type: number
                    description: The share of requests that are traced. Without it, 0.001.
                    minimum: 0
                    maximum: 1
                required:
                - otlpEndpoint
              slowRequestSeconds:
                type: number
                description: Pods log each request that takes this long; 0 logs none. Without it, 0.5.
                minimum: 0
                maximum: 3600
              logLevel:
                type: string
                description: The pods' log level. Without it, info. A change restarts the pods, one by
                  one; `kubectl stator log-level` needs no restart.
                enum:
                - debug
                - info
                - warning
                - error
              audit:
                type: object
                description: Gateways audit management events, by default on their standard output. A
                  change restarts them, one by one.
                properties:
                  table:
                    type: string
                    description: The table that takes the records. It is made.
                    minLength: 3
                    maxLength: 255
                    pattern: ^[a-zA-Z0-9_.-]+$
                  data:
                    type: array
                    description: Which acts on items are recorded too.
                    items:
                      type: string
                      description: A kind of act.
                      enum:
                      - reads
                      - writes
                      - refusals
                    maxItems: 3
                    x-kubernetes-list-type: set
                  dataTables:
                    type: array
                    description: Only on these tables. Without it, on all.
                    items:
                      type: string
                      description: The name of a table.
                      minLength: 3
                      maxLength: 255
                      pattern: ^[a-zA-Z0-9_.-]+$
                    maxItems: 100
                    x-kubernetes-list-type: set
                  values:
                    type: string
                    description: Which values of items their records show. Without it, none.
                    enum:
                    - none
                    - keys
                    - all
              functions:
                type: array
                description: Functions that mappings of Lambda's API and alarms' actions may call. Trigger
                  objects need none. A change restarts the supervisors.
                items:
                  type: object
                  description: A function.
                  properties:
                    name:
                      type: string
                      description: Its FunctionName.
                      minLength: 1
                      maxLength: 64
                      pattern: ^[-\w]+$
                    url:
                      type: string
                      description: 'What answers Lambda''s Invoke. Without a path, Lambda''s for this
                        name. Or a queue or topic: sqs+https://HOST/ACCOUNT/NAME, sns+https://HOST/ACCOUNT/NAME.'
                      maxLength: 512
                      pattern: ^https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-\w./~%]*)?$|^s[nq]s\+https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/[0-9]{12}/[-\w]{1,256}(\.fifo)?(\?region=[-a-z0-9]{1,40})?$
                    credentialsSecretName:
                      type: string
                      description: For a queue or topic, a Secret as that for Kinesis, perhaps with a
                        ca.crt. No supervisor starts without it.
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  required:
                  - name
                  - url
                  x-kubernetes-validations:
                  - rule: self.url.startsWith('http') != has(self.credentialsSecretName)
                    message: a queue or topic needs credentialsSecretName, and no other function has one
                maxItems: 100
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
              allowedTargets:
                type: array
                description: Where ScheduledExports may write, and Triggers may send besides their namespace's
                  Services.
                items:
                  type: string
                  description: A URL, allowed with all below it, such as opensearch+https://HOST or s3://BUCKET/A.
                  maxLength: 512
                  pattern: ^((opensearch|sns|sqs)\+https?|s3)://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-\w.=/]*)?$
                maxItems: 100
                x-kubernetes-list-type: set
              kinesis:
                type: object
                description: The Kinesis that tables' destinations send to. A change restarts the supervisors.
                properties:
                  endpoint:
                    type: string
                    description: Its URL, such as https://kinesis.us-east-1.amazonaws.com.
                    maxLength: 512
                    pattern: ^https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$
                  credentialsSecretName:
                    type: string
                    description: A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN.
                      No supervisor starts without them.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                required:
                - endpoint
                - credentialsSecretName
              pricesConfigMapName:
                type: string
                description: A ConfigMap whose entry prices.toml has the prices for the figures of cost.
                  Without it, AWS's list prices in us-east-1.
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
              enforceCapacity:
                type: boolean
                description: Whether requests over a table's units are throttled. Without it they are
                  only counted. A change restarts the pods one by one.
              keepDeletedSeconds:
                type: integer
                format: int64
                description: How long a deleted table can be undeleted. Without it, a day. 0 keeps none.
                  A change holds for later deletions, and restarts no pod.
                minimum: 0
                maximum: 3024000
              replaceAfterSeconds:
                type: integer
                format: int64
                description: After how long a pod whose machine or volume is out of reach gets another
                  volume.
                minimum: 60
                maximum: 604800
                default: 1800
              suspend:
                type: boolean
                description: Whether the pool has no pods for now. Its volumes stay.
                default: false
              teams:
                type: array
                description: The other namespaces whose Tables may name this pool. Without it, none may.
                  Removing one revokes its key, and deletes no data.
                items:
                  type: object
                  description: A namespace, and what it may use.
                  properties:
                    namespace:
                      type: string
                      description: Its name.
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$
                    tablePrefix:
                      type: string
                      description: What the names of its new tables begin with, such as `shop.`. Existing
                        tables and backups keep their owners.
                      minLength: 1
                      maxLength: 64
                      pattern: ^[a-zA-Z0-9][a-zA-Z0-9_.-]*$
                    quota:
                      type: object
                      description: How much the team may have. A missing field sets no limit. Lowering
                        one takes nothing away.
                      properties:
                        tables:
                          type: integer
                          format: int64
                          description: The most tables, including those retained without a Table.
                          minimum: 0
                        readUnits:
                          type: integer
                          format: int64
                          description: The most read units of its tables and global indexes together.
                            Auto scaling counts with its maximum, and on-demand capacity with its cap.
                          minimum: 0
                        writeUnits:
                          type: integer
                          format: int64
                          description: The most write units of its tables and global indexes together.
                            Auto scaling counts with its maximum, and on-demand capacity with its cap.
                          minimum: 0
                        storage:
                          type: string
                          description: The most bytes of its tables and indexes, as DescribeTable counts
                            them, such as 50Gi. Beyond it, requests that add data are refused.
                          minLength: 1
                          maxLength: 20
                          x-kubernetes-validations:
                          - rule: isQuantity(self)
                            message: must be a quantity such as 500m or 10Gi
                          - rule: '!self.startsWith(''-'')'
                            message: a quota cannot be negative
                    allowedTargets:
                      type: array
                      description: Where its ScheduledExports may write, and its Triggers may send besides
                        its own Services. The pool's allowedTargets do not apply to teams.
                      items:
                        type: string
                        description: A URL, allowed with all below it, such as opensearch+https://HOST
                          or s3://BUCKET/A.
                        maxLength: 512
                        pattern: ^((opensearch|sns|sqs)\+https?|s3)://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-\w.=/]*)?$
                      maxItems: 100
                      x-kubernetes-list-type: set
                    allowedKmsKeys:
                      type: array
                      description: The keys that its Tables and ScheduledExports may name.
                      items:
                        type: string
                        description: A kmsMasterKeyId or s3SseKmsKeyId, exactly as they spell it.
                        minLength: 1
                        maxLength: 2048
                        pattern: ^[A-Za-z0-9][!-~]*$
                      maxItems: 16
                      x-kubernetes-list-type: set
                    allowedRegions:
                      type: array
                      description: The Regions that its GlobalTables may list, including this one.
                      items:
                        type: object
                        description: A Region, exactly as the team's GlobalTables must list it.
                        properties:
                          name:
                            type: string
                            description: Its name.
                            minLength: 1
                            maxLength: 63
                            pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          endpoint:
                            type: string
                            description: Its HOST:PORT.
                            minLength: 1
                            maxLength: 259
                        required:
                        - name
                        - endpoint
                      maxItems: 16
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                      - name
                    endpoint:
                      type: string
                      description: The URL in its Secret. Without it, that of the Service POOL-gateway.
                      maxLength: 512
                      pattern: ^https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/?$
                  required:
                  - namespace
                  - tablePrefix
                maxItems: 200
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - namespace
                x-kubernetes-validations:
                - rule: self.all(one, self.exists_one(other, other.tablePrefix.startsWith(one.tablePrefix)))
                  message: 'one team''s tablePrefix begins with another''s: end each with a dot, as in
                    `shop.`'
            required:
            - volume
            x-kubernetes-validations:
            - rule: has(self.region) || !has(oldSelf.region)
              message: a region cannot be removed
            - rule: has(self.encryption) || !has(oldSelf.encryption)
              message: 'encryption cannot be removed: the volumes could not be read'
            - rule: '!has(self.teams) || size(self.teams) == 0 || self.tls.issuedBy != ''None'''
              message: 'teams need tls.issuedBy Operator or CertManager: without certificates, storage
                pods and supervisors cannot tell a team''s pod from their own'
              fieldPath: .teams
            - rule: has(self.zones) || !has(oldSelf.zones)
              message: zones cannot be removed
          status:
            type: object
            description: What there is.
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: The newest generation of the spec that the operator has seen.
                minimum: 0
              clusterId:
                type: string
                description: What the pods of this pool know each other by. It outlives the object.
                maxLength: 64
              incarnation:
                type: string
                description: The birth that the pool's data stems from.
                maxLength: 128
              podsPerZone:
                type: integer
                format: int64
                description: How many storage pods the zone with the fewest has.
                minimum: 0
              hasTables:
                type: boolean
                description: Whether it had tables when a supervisor last answered. It is then protected
                  from deletion.
              selector:
                type: string
                description: The labels of the storage pods.
                maxLength: 1024
              pods:
                type: integer
                format: int64
                description: How many storage pods there are.
                minimum: 0
              readyPods:
                type: integer
                format: int64
                description: How many of them serve.
                minimum: 0
              image:
                type: string
                description: The image that all storage pods run, once they do.
                maxLength: 512
              volumeSizeMin:
                type: string
                description: The size of the smallest volume. It is there only while the storage class
                  has not given the size that is asked for.
                minLength: 1
                maxLength: 20
                x-kubernetes-validations:
                - rule: isQuantity(self)
                  message: must be a quantity such as 500m or 10Gi
              zones:
                type: array
                description: The zones one by one.
                items:
                  type: object
                  description: A zone.
                  properties:
                    name:
                      type: string
                      description: Its name.
                      maxLength: 63
                    statefulSet:
                      type: string
                      description: The StatefulSet of its pods.
                      maxLength: 63
                    pods:
                      type: integer
                      format: int64
                      description: How many pods it has.
                      minimum: 0
                    readyPods:
                      type: integer
                      format: int64
                      description: How many of them serve.
                      minimum: 0
                    updatedPods:
                      type: integer
                      format: int64
                      description: How many run what the spec wants.
                      minimum: 0
                  required:
                  - name
                maxItems: 9
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
              autoScaling:
                type: object
                description: What spec.autoScaling has decided.
                properties:
                  zones:
                    type: array
                    description: The zones one by one.
                    items:
                      type: object
                      description: A zone.
                      properties:
                        name:
                          type: string
                          description: Its name.
                          maxLength: 63
                        pods:
                          type: integer
                          format: int64
                          description: How many pods it is to have.
                          minimum: 1
                          maximum: 100
                        retryAt:
                          type: string
                          description: When a zone that had no room gets pods again.
                          format: date-time
                      required:
                      - name
                      - pods
                    maxItems: 9
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - name
                  lastDecision:
                    type: object
                    description: The last change of these numbers.
                    properties:
                      time:
                        type: string
                        description: When it was decided.
                        format: date-time
                      reason:
                        type: string
                        description: Why, in one word.
                        maxLength: 64
                      message:
                        type: string
                        description: Why, for people.
                        maxLength: 2048
                      announced:
                        type: boolean
                        description: Whether its Event has been posted.
                    required:
                    - time
                    - reason
                    - message
                    - announced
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
        - rule: self.metadata.name.size() <= 30 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
          message: 'a pool''s name has at most 30 characters: lower-case letters, digits and hyphens,
            a letter first'
