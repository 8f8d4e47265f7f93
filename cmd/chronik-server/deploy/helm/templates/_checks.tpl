{{/* Such a name is refused and not changed, because it works in newer clusters. */}}
{{- define "chronik.checkName" -}}
{{- $name := include "chronik.name" . }}
{{- if and (regexMatch "^[0-9]" $name) (semverCompare "<1.36.0-0" .Capabilities.KubeVersion.Version) }}
  {{- if not (lookup "v1" "Service" .Release.Namespace $name) }}
    {{- fail (printf "before Kubernetes 1.36, a Service cannot be named %s; begin the release name with a letter" $name) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Checks of an upgrade against what runs. Without access to the cluster, as in `helm template`, they find nothing. */}}
{{- define "chronik.checkUpgrade" -}}
{{- $name := include "chronik.name" . }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $claim := (first .spec.volumeClaimTemplates).spec }}
  {{- $class := $claim.storageClassName | default "" }}
  {{- if ne $class ($.Values.storage.className | default "") }}
    {{- fail (printf "storage.className is %q in the StatefulSet, which Kubernetes cannot change; keep that value" $class) }}
  {{- end }}
  {{- $present := $claim.resources.requests.storage }}
  {{- if ne (include "chronik.bytes" $present) (include "chronik.bytes" $.Values.storage.size) }}
    {{- fail (printf "storage.size is %v in the StatefulSet, which Kubernetes cannot change; to grow the volumes, see `chronik-server help kubernetes`" $present) }}
  {{- end }}
  {{- if and (gt (int .spec.replicas) 0) (gt (int $.Values.replicas) 0) }}
    {{- include "chronik.checkSecret" $ }}
  {{- end }}
{{- end }}
{{- end }}

{{/* A restarted pod must share a secret with those that still run. */}}
{{- define "chronik.checkSecret" -}}
{{- if not (or .Values.clusterSecret.existingSecret (include "chronik.hasOwnPreviousSecret" .)) }}
  {{- $live := (lookup "v1" "Secret" .Release.Namespace (include "chronik.secret" .)).data | default dict }}
  {{- $present := get $live "cluster-secret" | b64dec }}
  {{- $previous := get $live "previous-cluster-secret" | b64dec }}
  {{- $value := toString .Values.clusterSecret.value }}
  {{- if and $present (not (has $value (list $present $previous))) (ne $present (toString .Values.clusterSecret.previous)) }}
    {{- fail "a new clusterSecret.value would lock restarted pods out; also set clusterSecret.previous to the old one, and remove that when all pods have restarted" }}
  {{- end }}
{{- end }}
{{- end }}

{{/* "true" if config, secretConfig or env has the previous cluster secret. */}}
{{- define "chronik.hasOwnPreviousSecret" -}}
{{- $found := hasKey (include "chronik.config" . | fromJson).secret "previous-cluster-secret" }}
{{- range .Values.secretConfig }}{{ $found = or $found (eq .setting "previous-cluster-secret") }}{{ end }}
{{- range .Values.env }}{{ $found = or $found (eq (toString .name) "CHRONIK_PREVIOUS_CLUSTER_SECRET") }}{{ end }}
{{- if $found }}true{{ end }}
{{- end }}

{{/* The values that Kubernetes cannot change in a StatefulSet, as text that the scale-down hook compares. */}}
{{- define "chronik.storage" -}}
className={{ .className | default "" }},size={{ include "chronik.bytes" .size }}
{{- end }}

{{/* A quantity in bytes, since Kubernetes stores 1024Mi as 1Gi. */}}
{{- define "chronik.bytes" -}}
{{- $units := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x400 "Mi" 0x100000 "Gi" 0x40000000 "Ti" 0x10000000000 "Pi" 0x4000000000000 }}
{{- $text := toString . | trim }}
{{- $unit := regexFind "[a-zA-Z]+$" $text }}
{{- mulf (trimSuffix $unit $text) (get $units $unit | default 1) | ceil | int64 }}
{{- end }}
