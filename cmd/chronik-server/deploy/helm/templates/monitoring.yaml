{{- $labels := include "chronik.strings" (merge (include "chronik.labels" . | fromYaml) ((.Values.monitoring).labels | default dict)) }}
{{- if (.Values.monitoring).serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "chronik.name" . }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels:
      {{- include "chronik.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      scheme: {{ include "chronik.scheme" . }}
      relabelings: # the alerts need one job for each cluster
        - {action: replace, targetLabel: job, replacement: "{{ .Release.Namespace }}/{{ include "chronik.name" . }}"}
      {{- with (.Values.tls).existingSecret }}
      tlsConfig:
        serverName: {{ include "chronik.service" $ }}
        ca: {secret: {name: {{ quote . }}, key: ca.crt}}
      {{- end }}
{{- end }}
{{- if (.Values.monitoring).alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "chronik.name" . }}
  labels: {{ $labels }}
spec:
  {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
