# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: restores.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: Restore
    listKind: RestoreList
    plural: restores
    singular: restore
    shortNames:
    - rst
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
    - name: Feasible
      type: string
      jsonPath: .status.conditions[?(@.type=="Feasible")].status
    - name: Status
      type: string
      jsonPath: .status.conditions[?(@.type=="Succeeded")].reason
    - name: Percent
      type: integer
      jsonPath: .status.percent
    - name: Items
      type: integer
      jsonPath: .status.items
    - name: Time
      type: string
      jsonPath: .status.time
      priority: 1
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Makes a new Table from a backup or a moment of a table, or restores a whole pool.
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
            description: The restore that is wanted.
            properties:
              all:
                type: boolean
                description: 'Whether another pool is restored: its tables at one instant, and its account.'
              time:
                type: string
                description: 'With `all`: the instant. Without it, the latest.'
                format: date-time
              owner:
                type: string
                description: 'With `all`: which pool, of several in the store.'
                minLength: 32
                maxLength: 32
                pattern: ^[0-9a-f]{32}$
              allowEmpty:
                type: boolean
                description: 'With `all`: whether tables without recovery or a backup are made empty.'
              source:
                type: object
                description: What is restored.
                properties:
                  backup:
                    type: string
                    description: A Backup of this namespace.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  backupArn:
                    type: string
                    description: A backup in the pool's store, of any cluster.
                    minLength: 1
                    maxLength: 1024
                    x-kubernetes-validations:
                    - rule: self.matches(r'^arn:[^:]*:[^:]*:([^:]*):([^:]*):table/([a-zA-Z0-9_.-]{3,255})/backup/.+$')
                      message: give a backup's whole ARN, as `kubectl stator backups` shows it
                  tableName:
                    type: string
                    description: A table with point-in-time recovery, of any cluster.
                    minLength: 3
                    maxLength: 255
                    pattern: ^[A-Za-z0-9_.-]+$
                  time:
                    type: string
                    description: The moment of that table. Without it, the latest.
                    format: date-time
                  tableId:
                    type: string
                    description: Its TableId, where the store has several tables of that name.
                    minLength: 1
                    maxLength: 64
                x-kubernetes-validations:
                - rule: '[has(self.backup), has(self.backupArn), has(self.tableName)].exists_one(one,
                    one)'
                  message: a source has one of backup, backupArn and tableName
                - rule: has(self.tableName) || !(has(self.time) || has(self.tableId))
                  message: 'time and tableId go with tableName: a backup holds one moment'
              tableName:
                type: string
                description: The name of the new table.
                minLength: 3
                maxLength: 255
                pattern: ^[A-Za-z0-9_.-]+$
              pool:
                type: string
                description: The StoragePool of the new tables. Its archive has the source. One of another
                  namespace is NAMESPACE/NAME, and must list this namespace in its spec.teams.
                minLength: 1
                maxLength: 94
                pattern: ^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/)?[a-z]([-a-z0-9]{0,28}[a-z0-9])?$
              overrides:
                type: object
                description: Where the new table differs from its source, in the words of a Table.
                properties:
                  billingMode:
                    type: string
                    description: How capacity is counted.
                    enum:
                    - PAY_PER_REQUEST
                    - PROVISIONED
                  provisionedThroughput:
                    type: object
                    description: What it is provisioned for, with the billing mode PROVISIONED.
                    properties:
                      readCapacityUnits:
                        type: integer
                        format: int64
                        description: Read units per second.
                        minimum: 1
                        maximum: 1000000000000
                      writeCapacityUnits:
                        type: integer
                        format: int64
                        description: Write units per second.
                        minimum: 1
                        maximum: 1000000000000
                    required:
                    - readCapacityUnits
                    - writeCapacityUnits
                  onDemandThroughput:
                    type: object
                    description: Caps in place of the source's.
                    properties:
                      maxReadRequestUnits:
                        type: integer
                        format: int64
                        description: Read units per second.
                        minimum: 1
                      maxWriteRequestUnits:
                        type: integer
                        format: int64
                        description: Write units per second.
                        minimum: 1
                  localSecondaryIndexes:
                    type: array
                    description: 'Those of the source''s local indexes that are restored. An empty list:
                      none.'
                    items:
                      type: object
                      description: A local secondary index.
                      properties:
                        indexName:
                          type: string
                          description: The name of the index.
                          minLength: 3
                          maxLength: 255
                          pattern: ^[A-Za-z0-9_.-]+$
                        keySchema:
                          type: array
                          description: The attributes of the key, in order.
                          items:
                            type: object
                            description: An attribute of the key.
                            properties:
                              attributeName:
                                type: string
                                description: Its name.
                                minLength: 1
                                maxLength: 255
                              keyType:
                                type: string
                                description: Its part in the key.
                                enum:
                                - HASH
                                - RANGE
                            required:
                            - attributeName
                            - keyType
                          maxItems: 2
                          x-kubernetes-list-type: atomic
                          minItems: 1
                          x-kubernetes-validations:
                          - rule: self[0].keyType == 'HASH'
                            message: the first attribute of a key is HASH
                          - rule: size(self) < 2 || self[1].keyType == 'RANGE'
                            message: the second attribute of a key is RANGE
                          - rule: self.all(one, self.exists_one(other, other.attributeName == one.attributeName))
                            message: no attribute stands in a key twice
                          - rule: size(self) == 2
                            message: the key of a local index has a RANGE attribute
                          - rule: self == oldSelf
                            message: the key of an index cannot be changed
                        projection:
                          type: object
                          description: What an entry of the index holds besides the keys.
                          properties:
                            projectionType:
                              type: string
                              description: How much.
                              enum:
                              - ALL
                              - KEYS_ONLY
                              - INCLUDE
                            nonKeyAttributes:
                              type: array
                              description: The attributes of INCLUDE.
                              items:
                                type: string
                                description: An attribute.
                                minLength: 1
                                maxLength: 255
                              maxItems: 20
                              x-kubernetes-list-type: set
                              minItems: 1
                          required:
                          - projectionType
                          x-kubernetes-validations:
                          - rule: (self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)
                            message: INCLUDE names its nonKeyAttributes, other projections name none
                            fieldPath: .nonKeyAttributes
                          - rule: self == oldSelf
                            message: 'an index''s projection cannot be changed: give the index up first'
                      required:
                      - indexName
                      - keySchema
                      - projection
                    maxItems: 5
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - indexName
                    x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: a local secondary index cannot be changed
                  globalSecondaryIndexes:
                    type: array
                    description: 'Those of the source''s global indexes that are restored. An empty list:
                      none.'
                    items:
                      type: object
                      description: A global secondary index.
                      properties:
                        indexName:
                          type: string
                          description: The name of the index.
                          minLength: 3
                          maxLength: 255
                          pattern: ^[A-Za-z0-9_.-]+$
                        keySchema:
                          type: array
                          description: The attributes of the key, in order.
                          items:
                            type: object
                            description: An attribute of the key.
                            properties:
                              attributeName:
                                type: string
                                description: Its name.
                                minLength: 1
                                maxLength: 255
                              keyType:
                                type: string
                                description: Its part in the key.
                                enum:
                                - HASH
                                - RANGE
                            required:
                            - attributeName
                            - keyType
                          maxItems: 8
                          x-kubernetes-list-type: atomic
                          minItems: 1
                          x-kubernetes-validations:
                          - rule: self[0].keyType == 'HASH'
                            message: the first attribute of a key is HASH
                          - rule: 'self.map(one, one.keyType == ''HASH'' ? 0 : 1).isSorted()'
                            message: HASH attributes stand before RANGE attributes
                          - rule: self.filter(one, one.keyType == 'HASH').size() <= 4 && self.filter(one,
                              one.keyType == 'RANGE').size() <= 4
                            message: a key has at most 4 HASH and 4 RANGE attributes
                          - rule: self.all(one, self.exists_one(other, other.attributeName == one.attributeName))
                            message: no attribute stands in a key twice
                          - rule: self == oldSelf
                            message: the key of an index cannot be changed
                        projection:
                          type: object
                          description: What an entry of the index holds besides the keys.
                          properties:
                            projectionType:
                              type: string
                              description: How much.
                              enum:
                              - ALL
                              - KEYS_ONLY
                              - INCLUDE
                            nonKeyAttributes:
                              type: array
                              description: The attributes of INCLUDE.
                              items:
                                type: string
                                description: An attribute.
                                minLength: 1
                                maxLength: 255
                              maxItems: 20
                              x-kubernetes-list-type: set
                              minItems: 1
                          required:
                          - projectionType
                          x-kubernetes-validations:
                          - rule: (self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)
                            message: INCLUDE names its nonKeyAttributes, other projections name none
                            fieldPath: .nonKeyAttributes
                          - rule: self == oldSelf
                            message: 'an index''s projection cannot be changed: give the index up first'
                        provisionedThroughput:
                          type: object
                          description: What it is provisioned for, with the billing mode PROVISIONED.
                          properties:
                            readCapacityUnits:
                              type: integer
                              format: int64
                              description: Read units per second.
                              minimum: 1
                              maximum: 1000000000000
                            writeCapacityUnits:
                              type: integer
                              format: int64
                              description: Write units per second.
                              minimum: 1
                              maximum: 1000000000000
                          required:
                          - readCapacityUnits
                          - writeCapacityUnits
                        onDemandThroughput:
                          type: object
                          description: Caps in place of the source's.
                          properties:
                            maxReadRequestUnits:
                              type: integer
                              format: int64
                              description: Read units per second.
                              minimum: 1
                            maxWriteRequestUnits:
                              type: integer
                              format: int64
                              description: Write units per second.
                              minimum: 1
                      required:
                      - indexName
                      - keySchema
                      - projection
                    maxItems: 20
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - indexName
                  vectorIndexes:
                    type: array
                    description: 'Those of the source''s vector indexes that are restored. An empty list:
                      none.'
                    items:
                      type: object
                      description: A vector index.
                      properties:
                        indexName:
                          type: string
                          description: The name of the index.
                          minLength: 3
                          maxLength: 255
                          pattern: ^[A-Za-z0-9_.-]+$
                        vectorAttribute:
                          type: object
                          description: The attribute with an item's vector, a list of numbers.
                          properties:
                            attributeName:
                              type: string
                              description: Its name.
                              minLength: 1
                              maxLength: 255
                          required:
                          - attributeName
                        dimensions:
                          type: integer
                          format: int64
                          description: How many numbers a vector has.
                          minimum: 1
                          maximum: 4096
                        distanceFunction:
                          type: string
                          description: What makes two vectors near.
                          enum:
                          - COSINE
                          - DOT_PRODUCT
                          - EUCLIDEAN
                        searchSchema:
                          type: array
                          description: The attributes that a search may compare.
                          items:
                            type: object
                            description: An attribute.
                            properties:
                              attributeName:
                                type: string
                                description: Its name.
                                minLength: 1
                                maxLength: 255
                              searchSchemaElementType:
                                type: string
                                description: 'HASH: every search names its value. INLINE_FILTER: a search
                                  may.'
                                enum:
                                - HASH
                                - INLINE_FILTER
                            required:
                            - attributeName
                            - searchSchemaElementType
                          maxItems: 20
                          x-kubernetes-list-type: atomic
                          minItems: 1
                          x-kubernetes-validations:
                          - rule: self.all(one, self.exists_one(other, other.attributeName == one.attributeName))
                            message: no attribute stands in a searchSchema twice
                          - rule: self.filter(one, one.searchSchemaElementType == 'HASH').size() <= 1
                            message: a searchSchema has at most one HASH attribute
                        projection:
                          type: object
                          description: What an entry of the index holds besides the keys.
                          properties:
                            projectionType:
                              type: string
                              description: How much.
                              enum:
                              - ALL
                              - KEYS_ONLY
                              - INCLUDE
                            nonKeyAttributes:
                              type: array
                              description: The attributes of INCLUDE.
                              items:
                                type: string
                                description: An attribute.
                                minLength: 1
                                maxLength: 255
                              maxItems: 20
                              x-kubernetes-list-type: set
                              minItems: 1
                          required:
                          - projectionType
                          x-kubernetes-validations:
                          - rule: (self.projectionType == 'INCLUDE') == has(self.nonKeyAttributes)
                            message: INCLUDE names its nonKeyAttributes, other projections name none
                            fieldPath: .nonKeyAttributes
                          - rule: self == oldSelf
                            message: 'an index''s projection cannot be changed: give the index up first'
                      required:
                      - indexName
                      - vectorAttribute
                      - dimensions
                      - distanceFunction
                      - projection
                      x-kubernetes-validations:
                      - rule: '1 + (has(self.searchSchema) ? self.searchSchema.filter(one, one.searchSchemaElementType
                          != ''HASH'').size() : 0) + (has(self.projection.nonKeyAttributes) ? size(self.projection.nonKeyAttributes)
                          : 0) <= 20'
                        message: 'a vector index projects at most 20 attributes: its vector, each INLINE_FILTER
                          and its nonKeyAttributes'
                      - rule: self == oldSelf
                        message: 'a vector index cannot be changed: give it up first'
                    maxItems: 5
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - indexName
                    x-kubernetes-validations:
                    - rule: self.all(one, self.all(other, one.dimensions == other.dimensions || one.vectorAttribute.attributeName
                        != other.vectorAttribute.attributeName))
                      message: vector indexes of one vectorAttribute have the same dimensions
                x-kubernetes-validations:
                - rule: '!has(self.localSecondaryIndexes) || !has(self.globalSecondaryIndexes) || !self.localSecondaryIndexes.exists(one,
                    self.globalSecondaryIndexes.exists(other, other.indexName == one.indexName))'
                  message: no two indexes have one name
                  fieldPath: .globalSecondaryIndexes
                - rule: '(has(self.localSecondaryIndexes) ? self.localSecondaryIndexes.map(index, (has(index.projection.nonKeyAttributes)
                    ? size(index.projection.nonKeyAttributes) : 0)).sum() : 0) + (has(self.globalSecondaryIndexes)
                    ? self.globalSecondaryIndexes.map(index, (has(index.projection.nonKeyAttributes) ?
                    size(index.projection.nonKeyAttributes) : 0)).sum() : 0) + (has(self.vectorIndexes)
                    ? self.vectorIndexes.map(index, 1 + (has(index.searchSchema) ? index.searchSchema.filter(one,
                    one.searchSchemaElementType != ''HASH'').size() : 0) + (has(index.projection.nonKeyAttributes)
                    ? size(index.projection.nonKeyAttributes) : 0)).sum() : 0) <= 100'
                  message: all indexes together have at most 100 nonKeyAttributes; a vector and each INLINE_FILTER
                    count as one
                - rule: (!has(self.vectorIndexes) || self.vectorIndexes.all(vector, (!has(self.localSecondaryIndexes)
                    || self.localSecondaryIndexes.all(index, index.indexName != vector.indexName)) &&
                    (!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(index, index.indexName
                    != vector.indexName))))
                  message: a vector index has a name that no other index has
                  fieldPath: .vectorIndexes
                - rule: (self.?billingMode.orValue('') != 'PROVISIONED' && !has(self.provisionedThroughput)
                    && (!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(index, !has(index.provisionedThroughput))))
                    || (self.?billingMode.orValue('') != 'PAY_PER_REQUEST' && size(self.?vectorIndexes.orValue([]))
                    == 0 && (!has(self.onDemandThroughput) || !(has(self.onDemandThroughput.maxReadRequestUnits)
                    || has(self.onDemandThroughput.maxWriteRequestUnits))) && (!has(self.globalSecondaryIndexes)
                    || self.globalSecondaryIndexes.all(index, !has(index.onDemandThroughput) || !(has(index.onDemandThroughput.maxReadRequestUnits)
                    || has(index.onDemandThroughput.maxWriteRequestUnits)))))
                  message: give either PROVISIONED and provisionedThroughput, or PAY_PER_REQUEST with
                    its onDemandThroughput and vectorIndexes
                - rule: self.?billingMode.orValue('') != 'PROVISIONED' || (has(self.provisionedThroughput)
                    && (!has(self.globalSecondaryIndexes) || self.globalSecondaryIndexes.all(index, has(index.provisionedThroughput))))
                  message: with PROVISIONED, give the table and each global index a provisionedThroughput
                - rule: self == oldSelf
                  message: overrides cannot be changed
              cancel:
                type: boolean
                description: Whether to give it up, and remove its unfinished table.
            required:
            - pool
            x-kubernetes-validations:
            - rule: 'has(self.all) && self.all ? !has(self.source) && !has(self.tableName) && !has(self.overrides)
                : has(self.source) && has(self.tableName)'
              message: 'a restore has either source and tableName, or all: true without overrides'
            - rule: has(self.all) && self.all || !(has(self.time) || has(self.owner))
              message: 'time and owner go with all: the time of one table is source.time'
            - rule: 'self.pool == oldSelf.pool && (has(self.source) ? has(oldSelf.source) && self.source
                == oldSelf.source : !has(oldSelf.source)) && (has(self.tableName) ? has(oldSelf.tableName)
                && self.tableName == oldSelf.tableName : !has(oldSelf.tableName)) && (has(self.time) ?
                has(oldSelf.time) && self.time == oldSelf.time : !has(oldSelf.time)) && (has(self.owner)
                ? has(oldSelf.owner) && self.owner == oldSelf.owner : !has(oldSelf.owner))'
              message: a restore cannot be changed, only cancelled
            - rule: has(self.overrides) == has(oldSelf.overrides)
              message: overrides can only be set at creation
              fieldPath: .overrides
          status:
            type: object
            description: How far it is.
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: The newest generation of the spec that the operator has seen.
                minimum: 0
              time:
                type: string
                description: The moment that is restored.
                format: date-time
              sourceTableId:
                type: string
                description: The TableId of the table that it comes from.
                maxLength: 64
              backupArn:
                type: string
                description: The backup that it comes from.
                maxLength: 1024
              percent:
                type: integer
                format: int64
                description: How much of it is done.
                minimum: 0
                maximum: 100
              items:
                type: integer
                format: int64
                description: How many items are written.
                minimum: 0
              table:
                type: string
                description: The Table that it has ended in.
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
              owner:
                type: string
                description: 'With `all`: the pool that it comes from.'
                maxLength: 32
              tables:
                type: integer
                format: int64
                description: 'With `all`: how many tables it makes.'
                minimum: 0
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
