# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: globaltables.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: GlobalTable
    listKind: GlobalTableList
    plural: globaltables
    singular: globaltable
    shortNames:
    - gtbl
    categories:
    - stator
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Table
      type: string
      jsonPath: .spec.tableName
    - name: Region
      type: string
      jsonPath: .status.region
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - name: Status
      type: string
      jsonPath: .status.conditions[?(@.type=="Replicating")].reason
    - name: Others
      type: string
      jsonPath: .status.summary
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Replicates a Table between clusters. Each of them gets the same object.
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
            description: The replication that is wanted.
            properties:
              tableName:
                type: string
                description: The tableName of a Table of this namespace.
                minLength: 3
                maxLength: 255
                pattern: ^[A-Za-z0-9_.-]+$
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: tableName cannot be changed
              regions:
                type: array
                description: All Regions. One that does not find itself here leaves, and keeps its items.
                items:
                  type: object
                  description: A Region.
                  properties:
                    name:
                      type: string
                      description: The spec.region.name of its pool.
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    endpoint:
                      type: string
                      description: HOST:PORT, where the other Regions reach its Service POOL-region.
                      maxLength: 259
                      x-kubernetes-validations:
                      - rule: self.matches(r'^([-A-Za-z0-9.]+|\[[0-9A-Fa-f:.]+\]):[1-9][0-9]{0,4}$') &&
                          int(self.find('[0-9]+$')) < 65536
                        message: an endpoint is HOST:PORT
                    paused:
                      type: boolean
                      description: Whether nothing passes to or from it for now. Changes are kept for
                        it.
                    givenUp:
                      type: boolean
                      description: Whether the table of givenUpTableId is lost for good. What it has not
                        sent yet is lost too. Another table of this Region may join, but is not waited
                        for.
                    givenUpTableId:
                      type: string
                      description: The TableId of the lost replica or witness. Without it, givenUp removes
                        nobody.
                      maxLength: 36
                      pattern: ^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$
                    acceptLoss:
                      type: boolean
                      description: Gives it up even if no other replica has been filled. The table is
                        then incomplete.
                    mergeTableId:
                      type: string
                      description: The TableId of its table, if that may join although it has items. They
                        can replace newer items of other Regions, and bring deleted ones back.
                      maxLength: 36
                      pattern: ^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$
                  required:
                  - name
                  - endpoint
                  x-kubernetes-validations:
                  - rule: '!has(self.acceptLoss) || !self.acceptLoss || has(self.givenUp) && self.givenUp'
                    message: acceptLoss needs givenUp
                    fieldPath: .acceptLoss
                maxItems: 16
                x-kubernetes-list-type: map
                minItems: 1
                x-kubernetes-list-map-keys:
                - name
              consistency:
                type: string
                description: 'Strong: a write is answered when two Regions have it. The tables must be
                  empty.'
                enum:
                - Eventual
                - Strong
                default: Eventual
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: consistency cannot be changed
              witness:
                type: object
                description: The Region of a Strong table that keeps only its log. Its cluster gets no
                  Table.
                properties:
                  region:
                    type: string
                    description: One of spec.regions.
                    minLength: 1
                    maxLength: 63
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                  pool:
                    type: string
                    description: The StoragePool there that keeps the log. One of another namespace is
                      NAMESPACE/NAME, and must list this namespace in its spec.teams.
                    minLength: 1
                    maxLength: 94
                    pattern: ^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/)?[a-z]([-a-z0-9]{0,28}[a-z0-9])?$
                    default: default
                required:
                - region
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: the witness cannot be changed
              keepOnly:
                type: string
                description: Ends a Strong table. This Region keeps a plain table, and the others are
                  deleted.
                minLength: 1
                maxLength: 63
                pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
              keepOnlyTableId:
                type: string
                description: The TableId of the replica that remains. Without it, keepOnly removes nobody.
                maxLength: 36
                pattern: ^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$
            required:
            - tableName
            - regions
            x-kubernetes-validations:
            - rule: self.consistency != 'Strong' || size(self.regions) == 3
              message: a Strong table has three Regions, and a witness counts as one
              fieldPath: .regions
            - rule: oldSelf.consistency != 'Strong' || oldSelf.regions.all(old, self.regions.exists(new,
                new.name == old.name))
              message: the Regions of a Strong table cannot be changed
              fieldPath: .regions
            - rule: '!has(self.witness) || self.consistency == ''Strong'''
              message: 'a witness needs consistency: Strong'
              fieldPath: .witness
            - rule: '!has(self.witness) || self.regions.exists(each, each.name == self.witness.region)'
              message: list the witness in spec.regions too
              fieldPath: .witness
            - rule: '!has(self.keepOnly) || self.consistency == ''Strong'' && self.regions.exists(each,
                each.name == self.keepOnly) && !(has(self.witness) && self.witness.region == self.keepOnly)'
              message: keepOnly names a Region of a Strong table, and not its witness
              fieldPath: .keepOnly
            - rule: self.consistency != 'Strong' || has(self.keepOnly) || !self.regions.exists(each, has(each.givenUp)
                && each.givenUp)
              message: 'giving up a Region ends a Strong table: name the replica that remains in keepOnly'
              fieldPath: .regions
            - rule: has(self.witness) == has(oldSelf.witness)
              message: a witness can only be set at creation
              fieldPath: .witness
          status:
            type: object
            description: How it is, as seen from this cluster.
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: The newest generation of the spec that the operator has seen.
                minimum: 0
              pool:
                type: string
                description: The StoragePool of the table.
                maxLength: 94
              region:
                type: string
                description: The Region of that pool.
                maxLength: 63
              regions:
                type: array
                description: The other Regions.
                items:
                  type: object
                  description: Another Region.
                  properties:
                    name:
                      type: string
                      description: Its name.
                      maxLength: 63
                    state:
                      type: string
                      description: Active, or in one word why it is not.
                      maxLength: 64
                    tableId:
                      type: string
                      description: The TableId of its replica or witness, if it is a member.
                      maxLength: 64
                    lagSeconds:
                      type: integer
                      format: int64
                      description: Roughly, the age of the oldest change that it lacks.
                      minimum: 0
                  required:
                  - name
                maxItems: 64
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
              summary:
                type: string
                description: The same in one line.
                maxLength: 16384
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
    selectableFields:
    - jsonPath: .spec.tableName
