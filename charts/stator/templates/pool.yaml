{{- if .Values.pool.enabled }}
{{- $namespaces := .Values.operator.namespaces }}
{{- if and $namespaces (not (has .Release.Namespace $namespaces)) }}
{{- fail (printf "the first pool would stand in namespace %s, which operator.namespaces does not name: add it, or set pool.enabled to false" .Release.Namespace) }}
{{- end }}
{{- $spec := deepCopy .Values.pool.spec }}
{{- /* The CRD says the same, but lets an unchanged gateway pass. */}}
{{- $gateway := default dict $spec.gateway }}
{{- if and (ne (dig "service" "type" "ClusterIP" $gateway) "ClusterIP") (not $gateway.tlsSecretName) (not (dig "service" "allowPlainHttp" false $gateway)) }}
{{- fail "pool.spec.gateway.service would serve plain HTTP outside the cluster: set pool.spec.gateway.tlsSecretName, or pool.spec.gateway.service.allowPlainHttp" }}
{{- end }}
{{- $there := dict }}
{{- if .Capabilities.APIVersions.Has "stator.dev/v1alpha1/StoragePool" }}
{{- $there = lookup "stator.dev/v1alpha1" "StoragePool" .Release.Namespace .Values.pool.name }}
{{- end }}
{{- if $there }}
{{- /* Volumes that somebody has grown keep their size, to the letter: then Helm 4 sees no conflict. */}}
{{- $wanted := include "stator.bytes" $spec.volume.size | float64 }}
{{- $has := include "stator.bytes" $there.spec.volume.size | float64 }}
{{- /* A size that the storage class has not given can be taken back, as far as the status says. */}}
{{- $least := include "stator.bytes" (dig "status" "volumeSizeMin" $there.spec.volume.size $there) | float64 }}
{{- /* Volumes shrink only when an upgrade lowers the values themselves. An install that takes over
       a kept pool may just lack the old values. */}}
{{- $before := dig "metadata" "annotations" "stator.dev/chart-volume-size" $spec.volume.size $there }}
{{- $isLowered := and .Release.IsUpgrade (lt $wanted (include "stator.bytes" $before | float64)) }}
{{- if and $wanted (or (eq $wanted $has) (and (lt $wanted $has) (lt $wanted $least) (not $isLowered))) }}
{{- $_ := set $spec.volume "size" $there.spec.volume.size }}
{{- end }}
{{- end }}
{{- $isNew := false }}
{{- if not $there }}
{{- /* Where Helm only renders, it gets no list at all, and cannot know whether the pool is new.
       Volumes of that name are a deleted pool's, whose tables come back. */}}
{{- $claims := lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}
{{- $isNew = not (empty $claims) }}
{{- range $claims.items }}
{{- if eq (dig "metadata" "labels" "stator.dev/pool" "" .) $.Values.pool.name }}
{{- $isNew = false }}
{{- end }}
{{- end }}
{{- end }}
{{- if hasKey $spec "enforceCapacity" }}
{{- else if $there }}
{{- /* An upgrade throttles nobody, and ends no throttling: the pool keeps what it says. */}}
{{- if hasKey $there.spec "enforceCapacity" }}
{{- $_ := set $spec "enforceCapacity" $there.spec.enforceCapacity }}
{{- end }}
{{- else if $isNew }}
{{- $_ := set $spec "enforceCapacity" true }}
{{- end }}
{{- if not $spec.zones }}
{{- /* A pool keeps its zones: those that it has come before those that nodes have by now. */}}
{{- $zones := dig "spec" "zones" list $there }}
{{- if not $zones }}
{{- /* Where Helm only renders, it gets no list at all. Then the operator chooses. */}}
{{- with lookup "v1" "Node" "" "" }}
{{- $earlier := list }}
{{- range (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace "").items }}
{{- if eq (dig "metadata" "labels" "stator.dev/pool" "" .) $.Values.pool.name }}
{{- $earlier = append $earlier (get .metadata.labels "stator.dev/zone") | compact | uniq }}
{{- end }}
{{- end }}
{{- $zones = include "stator.zones" (dict "spec" $spec "nodes" .items "earlier" $earlier) | fromJsonArray }}
{{- end }}
{{- end }}
{{- if $zones }}
{{- $_ := set $spec "zones" $zones }}
{{- else }}
{{- $_ := unset $spec "zones" }}
{{- end }}
{{- end }}
{{- include "stator.setGateways" (dict "spec" $spec "there" $there "isNew" $isNew) }}
{{- $account := .Values.pool.serviceAccount }}
{{- if $account.create }}
{{- $_ := set $spec "serviceAccountName" (default (printf "%s-pods" .Values.pool.name) $spec.serviceAccountName) }}
{{- else if $account.annotations }}
{{- fail "pool.serviceAccount.annotations need pool.serviceAccount.create: set it to true, or annotate your own ServiceAccount" }}
{{- end }}
apiVersion: stator.dev/v1alpha1
kind: StoragePool
metadata:
  name: {{ .Values.pool.name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
  annotations:
    stator.dev/chart-volume-size: {{ .Values.pool.spec.volume.size | quote }}
    {{- if .Values.pool.keep }}
    {{- include "stator.keep" . | nindent 4 }}
    {{- else }}
    stator.dev/allow-deletion: "true"
    {{- end }}
spec:
  {{- toYaml $spec | nindent 2 }}
{{- if $account.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $spec.serviceAccountName }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
  {{- $kept := ternary (include "stator.keep" . | fromYaml) dict .Values.pool.keep }}
  {{- with mergeOverwrite $kept (default dict $account.annotations) }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- if and .Values.rbac.create (not $spec.zones) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "stator.clusterName" . }}-zones
  labels:
    {{- include "stator.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "stator.clusterName" . }}-zones
  labels:
    {{- include "stator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "stator.clusterName" . }}-zones
subjects:
  - kind: ServiceAccount
    name: {{ include "stator.serviceAccountName" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}
