{{- /* A generated value would change whenever the chart is rendered without access to the cluster. */}}
{{- if not .Values.clusterSecret.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "chronik.name" . }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
stringData:
  cluster-secret: {{ required "set clusterSecret.value or clusterSecret.existingSecret" .Values.clusterSecret.value | quote }}
{{- end }}
