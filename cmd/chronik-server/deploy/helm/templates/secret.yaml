{{- $data := dict }}
{{- range $key, $value := include "chronik.secretData" . | fromJson }}{{ $_ := set $data $key (b64enc $value) }}{{ end }}
{{- if $data }}
{{- $live := lookup "v1" "Secret" .Release.Namespace (include "chronik.secret" .) }}
{{- $foreign := dict }}
{{- range dig "metadata" "managedFields" list $live }}
{{- if not (contains "helm" (lower .manager)) }}{{ $_ := merge $foreign (dig "fieldsV1" "f:data" dict .) }}{{ end }}
{{- end }}
{{- /* Charts before 0.5.0 wrote stringData, whose keys Helm cannot remove. So a password that is no longer wanted is
emptied, and the next upgrade removes its key. Until then, pods that still refer to the key can restart. */}}
{{- range $key, $value := $live.data }}
{{- $ours := and (include "chronik.isSecret" $key) (not (hasKey $foreign (print "f:" $key))) }}
{{- if and $ours $value (not (hasKey $data $key)) }}{{ $_ := set $data $key "" }}{{ end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "chronik.secret" . }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
data: {{ toJson $data }}
{{- end }}
