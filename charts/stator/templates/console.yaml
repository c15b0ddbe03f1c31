{{- $console := .Values.console }}
{{- if $console.enabled }}
{{- if not .Values.pool.enabled }}
{{- fail "console.enabled serves the chart's own pool: set pool.enabled, or use `kubectl stator console`" }}
{{- end }}
{{- $name := printf "%s-console" (include "stator.name" .) }}
{{- $certificate := dig "gateway" "tlsSecretName" "" .Values.pool.spec }}
{{- $selector := dict "app.kubernetes.io/name" "stator" "app.kubernetes.io/component" "console" "app.kubernetes.io/instance" .Release.Name }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
spec:
  # Who has signed in is in its memory alone.
  replicas: 1
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      {{- include "stator.podMetadata" (dict "labels" $selector "values" $console "emptyDir" "tmp") | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {{- include "stator.podSecurity" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- include "stator.scheduling" $console }}
      containers:
        - name: console
          image: {{ include "stator.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [stator]
          args:
            - console
            - --host=0.0.0.0
            - --port=8003
            - --endpoint=http{{ if $certificate }}s{{ end }}://{{ .Values.pool.name }}-gateway.{{ .Release.Namespace }}.svc:8000
            {{- if $certificate }}
            - --endpoint-certificate=/etc/stator/https/tls.crt
            {{- end }}
            - --region={{ dig "region" "name" "us-east-1" .Values.pool.spec }}
            - --allowed-host={{ $name }}.{{ .Release.Namespace }}.svc
            - --allowed-host={{ $name }}.{{ .Release.Namespace }}.svc.cluster.local
            {{- range $console.allowedHosts }}
            - --allowed-host={{ . }}
            {{- end }}
          ports:
            - name: http
              containerPort: 8003
              protocol: TCP
          # A file asks no gateway: while the pool is unavailable, the console is there to say so.
          startupProbe:
            httpGet: {path: /static/icon.svg, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /static/icon.svg, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            {{- $default := dict "requests" (dict "cpu" "20m" "memory" "96Mi") "limits" (dict "memory" "512Mi") }}
            {{- toYaml (default $default $console.resources) | nindent 12 }}
          securityContext:
            {{- include "stator.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            {{- if $certificate }}
            - name: https
              mountPath: /etc/stator/https
              readOnly: true
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if $certificate }}
        # The gateways' certificate, without its key.
        - name: https
          secret:
            secretName: {{ $certificate }}
            items: [{key: tls.crt, path: tls.crt}]
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
spec:
  selector:
    {{- toYaml $selector | nindent 4 }}
  ports:
    - name: http
      port: 8003
      targetPort: http
      appProtocol: http
{{- if .Values.networkPolicy.enabled }}
---
# As at the gateways, people come from wherever the cluster lets them: their keys say who they are.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
spec:
  podSelector:
    matchLabels:
      {{- toYaml $selector | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - protocol: TCP
          port: 8003
{{- end }}
{{- end }}
