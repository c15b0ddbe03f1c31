# Written by `make crds` from operator/stator_operator: change it there.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: scheduledbackups.stator.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: stator.dev
  scope: Namespaced
  names:
    kind: ScheduledBackup
    listKind: ScheduledBackupList
    plural: scheduledbackups
    singular: scheduledbackup
    shortNames:
    - sbak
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
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    schema:
      openAPIV3Schema:
        type: object
        description: Makes Backups of a table on a schedule, and deletes the oldest.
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
            description: The backups that are wanted.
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
              history:
                type: integer
                format: int64
                description: How many good backups are kept. Older ones are deleted, from the store too.
                minimum: 1
                maximum: 1000
                default: 7
            required:
            - tableName
            - schedule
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
              lastBackup:
                type: string
                description: The newest good Backup.
                minLength: 1
                maxLength: 253
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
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
        - rule: self.metadata.name.size() <= 63
          message: a schedule's name has at most 63 characters
    selectableFields:
    - jsonPath: .spec.tableName
