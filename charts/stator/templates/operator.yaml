apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "stator.operatorName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
  annotations:
    # The newest format level that this release supports, for rollback-protection.yaml and
    # upgrade-consent.yaml.
    stator.dev/format-level: "4"
spec:
  replicas: {{ .Values.operator.replicas }}
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- include "stator.operatorSelector" . | nindent 6 }}
  template:
    metadata:
      {{- /* Kubernetes 1.34 refuses the copy of a pod with matchLabelKeys. */}}
      {{- $labels := set (include "stator.operatorSelector" . | fromYaml) "velero.io/exclude-from-backup" "true" }}
      {{- include "stator.podMetadata" (dict "labels" $labels "values" .Values.operator "emptyDir" "tmp") | nindent 6 }}
    spec:
      serviceAccountName: {{ include "stator.serviceAccountName" . }}
      enableServiceLinks: false
      securityContext:
        {{- include "stator.podSecurity" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- include "stator.scheduling" .Values.operator }}
      {{- if not .Values.operator.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "stator.operatorSelector" $ | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "stator.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [stator-operator]
          args:
            {{- if .Values.operator.namespaces }}
            {{- range .Values.operator.namespaces }}
            - --namespace={{ . }}
            {{- end }}
            {{- else }}
            - --all-namespaces
            {{- end }}
            - --lease-name={{ include "stator.operatorName" . }}
            - --port=8080
            {{- range include "stator.metricsNamespaces" . | fromJsonArray }}
            - --metrics-namespace={{ . }}
            {{- end }}
            - --resync-seconds={{ .Values.operator.resyncSeconds }}
            - --workers={{ .Values.operator.workers }}
            {{- with .Values.operator.logLevel }}
            - --log-level={{ . }}
            {{- end }}
            {{- with .Values.allowStopFor }}
            - --allow-stop-for={{ . }}
            {{- end }}
            - --image={{ include "stator.image" . }}
            - --image-pull-policy={{ .Values.image.pullPolicy }}
            {{- range .Values.image.pullSecrets }}
            - --image-pull-secret={{ . }}
            {{- end }}
            {{- /* Helm would print a large number with an exponent. */}}
            - --volume-group={{ int64 .Values.operator.volumeGroup | default "none" }}
            - --secret-spread-seconds={{ .Values.operator.secretSpreadSeconds }}
            {{- with .Values.operator.settledSeconds }}
            - --settled-seconds={{ . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: health
              containerPort: 8080
              protocol: TCP
          startupProbe:
            httpGet:
              path: /alive
              port: health
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /alive
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /ready
              port: health
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml .Values.operator.resources | nindent 12 }}
          securityContext:
            {{- include "stator.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tmp
          emptyDir: {}
{{- if gt (int .Values.operator.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "stator.operatorName" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "stator.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "stator.operatorSelector" . | nindent 6 }}
{{- end }}
