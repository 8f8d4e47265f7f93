{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "chronik.name" . }}
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "chronik.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "chronik.selector" . | nindent 14 }}
    - ports: [{port: 9092}, {port: 8081}{{ if (.Values.restProxy).enabled }}, {port: 8082}{{ end }}]
      from:
        - podSelector:
            matchLabels:
              {{- include "chronik.hookSelector" . | nindent 14 }}
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
    {{- /* An empty "from" would admit everyone. */}}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: 9093}]
      from: {{ toJson . }}
    {{- end }}
    {{- if (.Values.external).enabled }}
    - ports: [{port: 9094}]
      from:
        {{- range .Values.external.sourceRanges }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
    {{- end }}
{{- end }}
