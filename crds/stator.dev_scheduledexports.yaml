# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: scheduledexports.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: ScheduledExport
    listKind: ScheduledExportList
    plural: scheduledexports
    singular: scheduledexport
    shortNames:
    - sexp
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
    - name: Schedule
      type: string
      jsonPath: .spec.schedule
    - name: Suspend
      type: string
      jsonPath: .spec.suspend
    - name: Status
      type: string
      jsonPath: .status.conditions[?(@.type=="Succeeded")].reason
    - name: Last Success
      type: date
      jsonPath: .status.lastSuccessfulTime
    - name: Next
      type: string
      jsonPath: .status.nextScheduleTime
    - name: Time Zone
      type: string
      jsonPath: .spec.timeZone
      priority: 1
    - name: Exported Until
      type: string
      jsonPath: .status.chain.exportedUntil
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Exports a table in full, and then its changes on a schedule, without a gap.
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
            description: The exports that are wanted. Another bucket, prefix or format begins with a full
              one.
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
              schedule:
                type: string
                description: 'When, in cron''s five fields: `0 3 * * *` is every day at three.'
                minLength: 1
                maxLength: 256
                x-kubernetes-validations:
                - rule: self.matches(r'^[\s\pZ]*[^\s\pZ]+([\s\pZ]+[^\s\pZ]+){4}[\s\pZ]*$')
                  message: 'give five fields: minute, hour, day of month, month and day of week, such
                    as 0 3 * * *'
                - rule: '!self.matches(r''^[\s\pZ]*[^\s\pZ]+([\s\pZ]+[^\s\pZ]+){4}[\s\pZ]*$'') || self.matches(r''(?i)^[\s\pZ]*([^\s\pZ]+[\s\pZ]+){0}((\*|0*[1-5]?\d(-0*[1-5]?\d)?)(/0*[1-9]\d*)?(,(\*|0*[1-5]?\d(-0*[1-5]?\d)?)(/0*[1-9]\d*)?)*)([\s\pZ]|$)'')'
                  message: the minute is 0 to 59, or *, a list, a range or a step
                - rule: '!self.matches(r''^[\s\pZ]*[^\s\pZ]+([\s\pZ]+[^\s\pZ]+){4}[\s\pZ]*$'') || self.matches(r''(?i)^[\s\pZ]*([^\s\pZ]+[\s\pZ]+){1}((\*|0*(1?\d|2[0-3])(-0*(1?\d|2[0-3]))?)(/0*[1-9]\d*)?(,(\*|0*(1?\d|2[0-3])(-0*(1?\d|2[0-3]))?)(/0*[1-9]\d*)?)*)([\s\pZ]|$)'')'
                  message: the hour is 0 to 23, or *, a list, a range or a step
                - rule: '!self.matches(r''^[\s\pZ]*[^\s\pZ]+([\s\pZ]+[^\s\pZ]+){4}[\s\pZ]*$'') || self.matches(r''(?i)^[\s\pZ]*([^\s\pZ]+[\s\pZ]+){2}((\*|0*([1-9]|[12]\d|3[01])(-0*([1-9]|[12]\d|3[01]))?|LW?)(/0*[1-9]\d*)?(,(\*|0*([1-9]|[12]\d|3[01])(-0*([1-9]|[12]\d|3[01]))?|LW?)(/0*[1-9]\d*)?)*)([\s\pZ]|$)'')'
                  message: the day of month is 1 to 31, L or LW, or *, a list, a range or a step
                - rule: '!self.matches(r''^[\s\pZ]*[^\s\pZ]+([\s\pZ]+[^\s\pZ]+){4}[\s\pZ]*$'') || self.matches(r''(?i)^[\s\pZ]*([^\s\pZ]+[\s\pZ]+){3}((\*|(0*([1-9]|1[0-2])|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0*([1-9]|1[0-2])|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/0*[1-9]\d*)?(,(\*|(0*([1-9]|1[0-2])|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)(-(0*([1-9]|1[0-2])|JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))?)(/0*[1-9]\d*)?)*)([\s\pZ]|$)'')'
                  message: the month is 1 to 12 or JAN to DEC, or *, a list, a range or a step
                - rule: '!self.matches(r''^[\s\pZ]*[^\s\pZ]+([\s\pZ]+[^\s\pZ]+){4}[\s\pZ]*$'') || self.matches(r''(?i)^[\s\pZ]*([^\s\pZ]+[\s\pZ]+){4}((\*|(0*[0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-(0*[0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?|0*[0-7]L|(0*[0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)#0*[1-5])(/0*[1-9]\d*)?(,(\*|(0*[0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)(-(0*[0-7]|SUN|MON|TUE|WED|THU|FRI|SAT))?|0*[0-7]L|(0*[0-7]|SUN|MON|TUE|WED|THU|FRI|SAT)#0*[1-5])(/0*[1-9]\d*)?)*)([\s\pZ]|$)'')'
                  message: the day of week is 0 to 7, SUN to SAT, 5L or 5#2, or *, a list, a range or
                    a step
              timeZone:
                type: string
                description: The schedule's time zone, such as Europe/Berlin.
                minLength: 1
                maxLength: 64
                default: UTC
                x-kubernetes-validations:
                - rule: self.matches(r'^[A-Za-z][-+_/A-Za-z0-9]*$')
                  message: name a time zone such as Europe/Berlin or UTC
              suspend:
                type: boolean
                description: Whether no further run begins for now.
                default: false
              immediate:
                type: boolean
                description: Whether the first run begins at once.
                default: false
              s3Bucket:
                type: string
                description: A bucket of the archive's store. The StoragePool's allowedTargets must allow
                  it.
                minLength: 3
                maxLength: 255
                pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*[A-Za-z0-9]$
              s3Prefix:
                type: string
                description: The directory in that bucket, such as exports/orders. It may not lie in the
                  archive.
                minLength: 3
                maxLength: 948
                pattern: ^[-A-Za-z0-9_=][-A-Za-z0-9_=.]*(/[-A-Za-z0-9_=][-A-Za-z0-9_=.]*)*/?$
              exportFormat:
                type: string
                description: The format of the files.
                enum:
                - DYNAMODB_JSON
                - ION
                default: DYNAMODB_JSON
              exportViewType:
                type: string
                description: Which images of a changed item an incremental export has.
                enum:
                - NEW_AND_OLD_IMAGES
                - NEW_IMAGE
                default: NEW_AND_OLD_IMAGES
              s3SseKmsKeyId:
                type: string
                description: The KMS key with which S3 encrypts every object.
                minLength: 1
                maxLength: 2048
                pattern: ^[A-Za-z0-9][!-~]*$
            required:
            - tableName
            - schedule
            - s3Bucket
          status:
            type: object
            description: How far it is.
            properties:
              observedGeneration:
                type: integer
                format: int64
                description: The newest generation of the spec that the operator has seen.
                minimum: 0
              lastScheduleTime:
                type: string
                description: When the newest run was due.
                format: date-time
              nextScheduleTime:
                type: string
                description: When the next one is.
                format: date-time
              lastSuccessfulTime:
                type: string
                description: When a run last ended well.
                format: date-time
              chain:
                type: object
                description: The newest full export, and the incremental ones that follow it.
                properties:
                  s3Bucket:
                    type: string
                    description: A bucket of the archive's store. The StoragePool's allowedTargets must
                      allow it.
                    minLength: 3
                    maxLength: 255
                    pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*[A-Za-z0-9]$
                  s3Prefix:
                    type: string
                    description: The directory in that bucket, such as exports/orders. It may not lie
                      in the archive.
                    minLength: 3
                    maxLength: 948
                    pattern: ^[-A-Za-z0-9_=][-A-Za-z0-9_=.]*(/[-A-Za-z0-9_=][-A-Za-z0-9_=.]*)*/?$
                  exportFormat:
                    type: string
                    description: The format of the files.
                    enum:
                    - DYNAMODB_JSON
                    - ION
                    default: DYNAMODB_JSON
                  tableId:
                    type: string
                    description: The TableId of their table.
                    maxLength: 64
                  fullExportManifest:
                    type: string
                    description: The key of the full one's manifest.
                    maxLength: 1024
                  exportedUntil:
                    type: string
                    description: They have all writes before this time.
                    format: date-time
              lastExportArn:
                type: string
                description: The newest completed export.
                maxLength: 1024
              endedExports:
                type: integer
                format: int64
                description: How many exports have completed or failed.
                minimum: 0
              failures:
                type: integer
                format: int64
                description: How many failed exports were repeated since a good one.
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
