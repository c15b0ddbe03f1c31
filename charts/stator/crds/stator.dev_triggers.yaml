# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: triggers.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: Trigger
    listKind: TriggerList
    plural: triggers
    singular: trigger
    shortNames:
    - trg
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
    - name: Service
      type: string
      jsonPath: .spec.service.name
    - name: Ready
      type: string
      jsonPath: .status.conditions[?(@.type=="Ready")].status
    - name: State
      type: string
      jsonPath: .status.state
    - name: Lag
      type: integer
      jsonPath: .status.lagSeconds
    - name: Dead letters
      type: integer
      jsonPath: .status.deadLetters
    - name: Target
      type: string
      jsonPath: .spec.target.url
      priority: 1
    - name: Missed
      type: integer
      jsonPath: .status.missedRecords
      priority: 1
    - name: UUID
      type: string
      jsonPath: .status.uuid
      priority: 1
    - name: Last error
      type: string
      jsonPath: .status.lastError
      priority: 1
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Sends the changes of a Table to a Service or a URL, at least once and in order.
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
            description: The calls that are wanted.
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
              service:
                type: object
                description: The Service of this namespace that is called, by HTTP. It needs a selector
                  and a cluster IP.
                properties:
                  name:
                    type: string
                    description: Its name.
                    minLength: 1
                    maxLength: 63
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                  port:
                    type: integer
                    format: int64
                    description: One of its ports.
                    minimum: 1
                    maximum: 65535
                    default: 80
                  path:
                    type: string
                    description: Without it, /2015-03-31/functions/function/invocations for Invoke, and
                      / for CloudEvents.
                    minLength: 1
                    maxLength: 1024
                    pattern: ^/[-A-Za-z0-9._~/:]*$
                required:
                - name
              target:
                type: object
                description: 'In place of a Service: a search index, a bucket of the pool''s store, a
                  queue or a topic. Its host is NAME.NAMESPACE.svc, a Service of this namespace, unless
                  the StoragePool''s allowedTargets allow the URL.'
                properties:
                  url:
                    type: string
                    description: 'As for --function: opensearch+https://HOST/INDEX, s3://BUCKET/PREFIX,
                      sqs+https://HOST/ACCOUNT/QUEUE or sns+https://HOST/ACCOUNT/TOPIC.'
                    minLength: 1
                    maxLength: 1024
                    pattern: ^((opensearch|sns|sqs)\+https?|s3)://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?(/[-\w.=/]*)?(\?[-\w=&]*)?$
                  credentialsSecretName:
                    type: string
                    description: A Secret with username and password, with api_key, or with AWS_ACCESS_KEY_ID,
                      AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN. A bucket takes none.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  authoritySecretName:
                    type: string
                    description: A Secret whose ca.crt verifies the host.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                required:
                - url
              onFailure:
                type: object
                description: The queue or topic for notices of dead letters. Its host is NAME.NAMESPACE.svc,
                  a Service of this namespace, unless the StoragePool's allowedTargets allow the URL.
                properties:
                  url:
                    type: string
                    description: 'As for --function: sqs+https://HOST/ACCOUNT/QUEUE or sns+https://HOST/ACCOUNT/TOPIC.'
                    minLength: 1
                    maxLength: 1024
                    pattern: ^s[nq]s\+https?://(\w[-\w.]*|\[[0-9A-Fa-f:.]+\])(:([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5]))?/[0-9]{12}/[-\w]{1,256}(\.fifo)?(\?region=[-a-z0-9]{1,40})?$
                  credentialsSecretName:
                    type: string
                    description: A Secret with username and password, with api_key, or with AWS_ACCESS_KEY_ID,
                      AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN. A bucket takes none.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                  authoritySecretName:
                    type: string
                    description: A Secret whose ca.crt verifies the host.
                    minLength: 1
                    maxLength: 253
                    pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                required:
                - url
              protocol:
                type: string
                description: Lambda's Invoke, or CloudEvents.
                enum:
                - Invoke
                - CloudEvents
                default: Invoke
              timeoutSeconds:
                type: integer
                format: int64
                description: After how long a call has failed.
                minimum: 1
                maximum: 900
                default: 30
              header:
                type: object
                description: A header of every call, by which the Service knows its caller.
                properties:
                  name:
                    type: string
                    description: Its name.
                    minLength: 1
                    maxLength: 64
                    pattern: ^[A-Za-z][-A-Za-z0-9]*$
                    default: Authorization
                  secretKeyRef:
                    type: object
                    description: 'Its whole value: an entry of a Secret of this namespace.'
                    properties:
                      name:
                        type: string
                        description: The Secret's name.
                        minLength: 1
                        maxLength: 253
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      key:
                        type: string
                        description: The entry's key.
                        minLength: 1
                        maxLength: 253
                        pattern: ^[-._a-zA-Z0-9]+$
                    required:
                    - name
                    - key
                required:
                - secretKeyRef
              suspend:
                type: boolean
                description: Whether nothing is sent for now. Records wait for 24 hours.
                default: false
              startingPosition:
                type: string
                description: 'Latest: the changes since this object was created. TrimHorizon: all that
                  the stream has. ExistingItems: all items, and the changes from then on.'
                enum:
                - Latest
                - TrimHorizon
                - AtTimestamp
                - ExistingItems
                default: Latest
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: startingPosition cannot be changed
              startingPositionTimestamp:
                type: string
                description: The time for AtTimestamp.
                format: date-time
                x-kubernetes-validations:
                - rule: self == oldSelf
                  message: startingPositionTimestamp cannot be changed
              batchSize:
                type: integer
                format: int64
                description: The most records of one call.
                minimum: 1
                maximum: 10000
                default: 100
              maximumBatchingWindowInSeconds:
                type: integer
                format: int64
                description: How long a batch waits to fill.
                minimum: 0
                maximum: 300
                default: 0
              parallelizationFactor:
                type: integer
                format: int64
                description: Calls at a time for each partition. An item's changes stay in order.
                minimum: 1
                maximum: 10
                default: 1
              maximumConcurrency:
                type: integer
                format: int64
                description: Calls at a time from the whole pool. Lambda's emulator needs 1. Without it,
                  no limit.
                minimum: 1
                maximum: 1000
              maximumRetryAttempts:
                type: integer
                format: int64
                description: 'After so many retries records become dead letters. -1: never.'
                minimum: -1
                maximum: 10000
                default: -1
              maximumRecordAgeInSeconds:
                type: integer
                format: int64
                description: 'Older records become dead letters. -1: never.'
                minimum: -1
                maximum: 604800
                default: -1
                x-kubernetes-validations:
                - rule: self == -1 || self >= 60
                  message: a record's age is -1, or at least 60
              bisectBatchOnFunctionError:
                type: boolean
                description: Whether a batch that fails is halved.
                default: false
              reportBatchItemFailures:
                type: boolean
                description: Whether an answer's batchItemFailures count.
                default: false
              tumblingWindowInSeconds:
                type: integer
                format: int64
                description: The length of windows with a state.
                minimum: 0
                maximum: 900
                default: 0
              filters:
                type: array
                description: Only records that match one of these are sent. Without any, all.
                items:
                  type: object
                  description: A filter.
                  properties:
                    pattern:
                      type: string
                      description: One of Lambda's patterns, as JSON.
                      minLength: 1
                      maxLength: 4096
                  required:
                  - pattern
                maxItems: 5
                x-kubernetes-list-type: atomic
            required:
            - tableName
            x-kubernetes-validations:
            - rule: (self.startingPosition == 'AtTimestamp') == has(self.startingPositionTimestamp)
              message: a time is given with startingPosition AtTimestamp, and only with it
              fieldPath: .startingPositionTimestamp
            - rule: self.startingPosition != 'ExistingItems' || self.tumblingWindowInSeconds == 0
              message: existing items have no times for a tumbling window
              fieldPath: .tumblingWindowInSeconds
            - rule: self.protocol != 'CloudEvents' || (self.tumblingWindowInSeconds == 0 && !self.reportBatchItemFailures)
              message: tumblingWindowInSeconds and reportBatchItemFailures need the protocol Invoke
              fieldPath: .protocol
            - rule: has(self.service) != has(self.target)
              message: give either service or target
            - rule: '!has(self.target) || (!has(self.header) && self.protocol == ''Invoke'' && self.tumblingWindowInSeconds
                == 0 && !self.reportBatchItemFailures)'
              message: header, protocol, tumblingWindowInSeconds and reportBatchItemFailures need a service
              fieldPath: .target
          status:
            type: object
            description: How it is. The figures may be a minute old.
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
              uuid:
                type: string
                description: That of its event source mapping.
                maxLength: 36
              state:
                type: string
                description: Active, or in one word why it is not.
                maxLength: 64
              lagSeconds:
                type: integer
                format: int64
                description: Roughly, the age of the oldest change that it lacks.
                minimum: 0
              lastError:
                type: string
                description: Why the last call that failed did.
                maxLength: 1024
              lastErrorTime:
                type: string
                description: When that was.
                format: date-time
              deadLetters:
                type: integer
                format: int64
                description: How many records it has given up and kept.
                minimum: 0
              droppedRecords:
                type: integer
                format: int64
                description: How many it gave up while the dead letters were full.
                minimum: 0
              missedRecords:
                type: integer
                format: int64
                description: How many have left the stream undelivered.
                minimum: 0
              updateTime:
                type: string
                description: When these figures last changed.
                format: date-time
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
