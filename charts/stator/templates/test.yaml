{{- if .Values.pool.enabled }}
{{- $test := .Values.test }}
{{- $seconds := int $test.timeoutSeconds }}
{{- $certificate := dig "gateway" "tlsSecretName" "" .Values.pool.spec }}
# What `helm test` runs. The finished pod stays until the next run, because `--logs` reads it.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "stator.name" . }}-test
  namespace: {{ .Release.Namespace }}
  {{- $labels := set (include "stator.labels" . | fromYaml) "app.kubernetes.io/component" "test" }}
  {{- $hook := dict "podAnnotations" (dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation") }}
  {{- include "stator.podMetadata" (dict "labels" $labels "values" (mergeOverwrite (include "stator.noSidecar" . | fromYaml) $test $hook)) | nindent 2 }}
spec:
  automountServiceAccountToken: false
  # Both leave time for the cleanup.
  activeDeadlineSeconds: {{ add $seconds 300 }}
  terminationGracePeriodSeconds: 90
  {{- include "stator.hookPod" . | nindent 2 }}
  containers:
    - name: test
      image: {{ include "stator.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [stator]
      args:
        - smoke-test
        - --endpoint-url=http{{ if $certificate }}s{{ end }}://{{ .Values.pool.name }}-gateway.{{ .Release.Namespace }}.svc:8000
        {{- if $certificate }}
        - --endpoint-certificate=/etc/stator/test/tls.crt
        {{- end }}
        - --access-keys=/etc/stator/test/access-keys
        - --timeout-seconds={{ $seconds }}
      terminationMessagePolicy: FallbackToLogsOnError
      resources:
        {{- toYaml (default .Values.operator.resources $test.resources) | nindent 8 }}
      securityContext:
        {{- include "stator.containerSecurity" . | nindent 8 }}
      volumeMounts:
        - name: secrets
          mountPath: /etc/stator/test
          readOnly: true
  volumes:
    # They are optional, so that the test starts and says which is missing.
    - name: secrets
      projected:
        sources:
          - secret:
              name: {{ .Values.pool.name }}-access-keys
              items: [{key: access-keys, path: access-keys}]
              optional: true
          {{- if $certificate }}
          - secret:
              name: {{ $certificate }}
              items: [{key: tls.crt, path: tls.crt}]
              optional: true
          {{- end }}
{{- end }}
