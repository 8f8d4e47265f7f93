{{/* Valid for a Service, and short enough for a StatefulSet, whose name becomes part of a label.
Never change a name that works: the volume claims are named after it. */}}
{{- define "chronik.name" -}}
{{- $name := contains "chronik" .Release.Name | ternary .Release.Name (printf "chronik-%s" .Release.Name) }}
{{- regexReplaceAll "-+$" (replace "." "-" $name | trunc 52) "" -}}
{{- end }}

{{- define "chronik.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "chronik.selector" -}}
app.kubernetes.io/name: chronik
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Services and the disruption budget must not select the pods of hooks. */}}
{{- define "chronik.hookSelector" -}}
app.kubernetes.io/name: chronik-hook
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "chronik.labels" -}}
{{ include "chronik.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "chronik.service" -}}
{{ include "chronik.name" . }}.{{ include "chronik.domain" . }}
{{- end }}

{{- define "chronik.pods" -}}
{{ include "chronik.name" . }}-nodes.{{ include "chronik.domain" . }}
{{- end }}

{{/* The user's own Secret may have the release's name. */}}
{{- define "chronik.secret" -}}
{{ include "chronik.name" . }}{{ if .Values.clusterSecret.existingSecret }}-settings{{ end }}
{{- end }}

{{/* The number of founders. It never grows: a new pod that is listed in --peers would wait for a new cluster, not join. */}}
{{- define "chronik.founders" -}}
{{- $founders := int .Values.founders }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "chronik.name" .) }}
{{- range dig "spec" "template" "spec" "containers" list $live }}
  {{- if eq .name "chronik" }}
    {{- range .args }}{{ if hasPrefix "--peers=" . }}{{ $founders = splitList "," . | len | min $founders }}{{ end }}{{ end }}
  {{- end }}
{{- end }}
{{- $founders }}
{{- end }}

{{/* How long a deleted pod may wait while others need it, or 0. Of fewer than three nodes, none can ever be spared. */}}
{{- define "chronik.maxStopWait" -}}
{{- if and (ge (int .Values.replicas) 3) (gt (int .Values.stopWaitSeconds) 0) }}
  {{- max .Values.stopWaitSeconds (dig "maxStopWaitSeconds" 10800 .Values.AsMap) }}
{{- else }}0{{ end }}
{{- end }}

{{/* Sections are read as (.Values.x).y, because `helm upgrade --reuse-values` omits those that an older chart lacks. */}}
{{- define "chronik.protocol" -}}
{{ if (.Values.sasl).usersSecret }}SASL_{{ end }}{{ if (.Values.tls).existingSecret }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "chronik.scheme" -}}
http{{ if (.Values.tls).existingSecret }}s{{ end }}
{{- end }}

{{- define "chronik.serviceAccount" -}}
{{ (.Values.serviceAccount).name | default (ternary (include "chronik.name" .) "default" (eq true (.Values.serviceAccount).create)) }}
{{- end }}

{{/* Text for a container's command, arguments or variables, in which Kubernetes expands $(NAME) and $$. */}}
{{- define "chronik.literal" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{/* Helm reads the numbers of a file as floats: it would print 604800000 as 6.048e+08, and rounds from 2^53 on. */}}
{{- define "chronik.value" -}}
{{- if kindIs "slice" . }}
  {{- range $i, $item := . }}{{ if $i }},{{ end }}{{ include "chronik.value" $item }}{{ end }}
{{- else if not (kindIs "float64" .) }}{{ . }}
{{- else if eq . 9223372036854775808.0 }}9223372036854775807
{{- else if or (ge . 9007199254740992.0) (le . -9007199254740992.0) }}
  {{- fail (printf "Helm has rounded a number to %v; put it in quotes" .) }}
{{- else if eq (floor .) . }}{{ int64 . }}
{{- else }}{{ . }}{{ end -}}
{{- end }}

{{/* A map of labels or annotations, whose values must be strings. */}}
{{- define "chronik.strings" -}}
{{- $out := dict }}
{{- range $key, $value := . }}{{ $_ := set $out $key (include "chronik.value" $value) }}{{ end }}
{{- toJson $out }}
{{- end }}
