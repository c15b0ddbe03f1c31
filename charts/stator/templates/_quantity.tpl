{{/* The whole bytes of a quantity such as 10Gi, 1.5T or 2e9; 0 of what is none. */}}
{{- define "stator.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . -}}
{{- $decimal := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 -}}
{{- $binary := dict "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- mulf (trimSuffix $unit .) (get (merge $decimal $binary) $unit) | printf "%.0f" -}}
{{- end -}}
