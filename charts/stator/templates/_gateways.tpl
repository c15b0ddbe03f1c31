{{/* Gives the pool's `spec` a gateway for each zone, where the CRD's default of three is too few.
     The pool that is `there` follows its zones only if it has one for each already, because a
     ResourceQuota may leave an upgrade no room for more. */}}
{{- define "stator.setGateways" -}}
{{- $zones := len (default list .spec.zones) }}
{{- if gt $zones 3 }}
  {{- $gateway := default dict .spec.gateway }}
  {{- $hasOneEach := and .there (eq (int .there.spec.gateway.replicas) (len (default list .there.spec.zones))) }}
  {{- if or .isNew $hasOneEach }}
    {{- $_ := set .spec "gateway" (merge $gateway (dict "replicas" $zones)) }}
  {{- end }}
  {{- with $gateway.autoScaling }}
    {{- $_ := merge . (dict "minReplicas" (min $zones .maxReplicas)) }}
  {{- end }}
{{- end }}
{{- end -}}
