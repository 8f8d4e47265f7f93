{{/* Short enough for a StatefulSet, whose name becomes part of a label. */}}
{{- define "chronik.name" -}}
{{- contains "chronik" .Release.Name | ternary .Release.Name (printf "chronik-%s" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "chronik.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "chronik.selector" -}}
app.kubernetes.io/name: chronik
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "chronik.labels" -}}
{{ include "chronik.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Helm reads numbers as floats, and would print 604800000 as 6.048e+08. */}}
{{- define "chronik.value" -}}
{{- if kindIs "slice" . }}{{ join "," . }}
{{- else if and (kindIs "float64" .) (eq (floor .) (float64 .)) }}{{ int64 . }}
{{- else }}{{ . }}{{ end -}}
{{- end }}
