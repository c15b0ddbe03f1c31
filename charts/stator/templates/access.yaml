{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "stator.serviceAccountName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- if .Values.rbac.create }}
{{- $account := include "stator.serviceAccountName" . }}
{{- if .Values.operator.namespaces }}
{{- range .Values.operator.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "stator.clusterName" $ }}-operator
  namespace: {{ . }}
  labels:
    {{- include "stator.labels" $ | nindent 4 }}
    app.kubernetes.io/component: operator
rules:
  {{- $.Files.Get "access/served.yaml" | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "stator.clusterName" $ }}-operator
  namespace: {{ . }}
  labels:
    {{- include "stator.labels" $ | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "stator.clusterName" $ }}-operator
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
{{- end }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "stator.clusterName" . }}-operator
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
rules:
  {{- .Files.Get "access/served.yaml" | nindent 2 }}
  # To see that the machine of a local volume was deleted.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "stator.clusterName" . }}-operator
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "stator.clusterName" . }}-operator
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
{{- end }}
---
# Its Lease. To make one cannot be allowed by name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "stator.operatorName" . }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, update]
    resourceNames: [{{ include "stator.operatorName" . }}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "stator.operatorName" . }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "stator.operatorName" . }}-lease
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
{{- end }}
