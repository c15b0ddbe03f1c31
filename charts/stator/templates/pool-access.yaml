{{- /* They are not kept as the pool is: what is taken out of the values must lose its access. */}}
{{- range $kind, $named := dict "AccessPolicy" .Values.pool.policies "AccessRole" .Values.pool.roles }}
{{- range $name, $given := $named }}
{{- $spec := ternary (dict "document" $given) $given (eq $kind "AccessPolicy") }}
---
apiVersion: stator.dev/v1alpha1
kind: {{ $kind }}
metadata:
  name: {{ $name | quote }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "stator.labels" $ | nindent 4 }}
spec:
  {{- toYaml (merge (dict "pool" $.Values.pool.name) $spec) | nindent 2 }}
{{- end }}
{{- end }}
