{{- /* An operator below format level 4 has pools that cannot roll to this release. Without consent
       the new operator would leave them unmanaged, so the upgrade fails here, before any hook runs.
       Where Helm only renders, it finds no operator, and the pools' conditions name the step. */}}
{{- $operator := lookup "apps/v1" "Deployment" .Release.Namespace (include "stator.operatorName" .) }}
{{- if and $operator (ne (toString .Values.allowStopFor) "0.6.0") }}
{{- if lt (dig "metadata" "annotations" "stator.dev/format-level" "0" $operator | int) 4 }}
{{- fail "nothing was changed: the upgrade to 0.6.0 stops each pool for about a minute, and cannot be rolled back. Read docs/production/upgrade.md, and then run it again with --set allowStopFor=0.6.0" }}
{{- end }}
{{- end }}
