apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "chronik.name" . }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1 # a partition with three replicas needs two
  selector:
    matchLabels:
      {{- include "chronik.selector" . | nindent 6 }}
