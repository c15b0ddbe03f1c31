{{- if .Values.deletionProtection.enabled }}
# An older operator cannot take the Lease once a pool is finalized, so a rollback would leave the
# pools without any. This policy says so, and keeps the newer one running. The data does not depend
# on it: Helm goes on with the other objects, and a second rollback may pass.
# A pool's level is the first number in the message of its condition Finalized. That condition's
# status would not do, because it compares the level only with the release that the pool last ran.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "stator.clusterName" . }}-rollback
  labels:
    {{- include "stator.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind:
    apiVersion: stator.dev/v1alpha1
    kind: StoragePool
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ .Release.Namespace }}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [deployments]
        resourceNames: [{{ include "stator.operatorName" . }}]
  variables:
    - name: supported
      expression: int(object.metadata.?annotations[?'stator.dev/format-level'].orValue('0'))
    - name: isRollback
      expression: >-
        variables.supported <
        int(oldObject.metadata.?annotations[?'stator.dev/format-level'].orValue('0'))
  validations:
    - expression: >-
        !variables.isRollback || !params.?status.?conditions.orValue([]).exists(
        each, each.type == 'Finalized' && int(each.message.find('[0-9]+')) > variables.supported)
      messageExpression: >-
        'the upgrade of pool ' + params.metadata.namespace + '/' + params.metadata.name +
        ' is finalized, so an older release cannot open its data: run helm upgrade again'
      reason: Forbidden
{{- /* A binding takes its parameters from one namespace. */}}
{{- range default (list .Release.Namespace) .Values.operator.namespaces | uniq }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "stator.clusterName" $ }}-rollback-{{ . }}
  labels:
    {{- include "stator.labels" $ | nindent 4 }}
spec:
  policyName: {{ include "stator.clusterName" $ }}-rollback
  validationActions: [Deny]
  paramRef:
    namespace: {{ . }}
    selector: {}
    parameterNotFoundAction: Allow
{{- end }}
{{- end }}
