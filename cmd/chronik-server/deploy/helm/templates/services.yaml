# Clients bootstrap from this service, and new nodes join through it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "chronik.name" . }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "chronik.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: peers, port: 5001, targetPort: peers}
    - {name: registry, port: 8081, targetPort: registry}
    {{- if (.Values.restProxy).enabled }}
    - {name: rest-proxy, port: 8082, targetPort: rest-proxy}
    {{- end }}
---
# This one gives each pod its name. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "chronik.name" . }}-nodes
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "chronik.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: metrics, port: 9093, targetPort: metrics}
    - {name: peers, port: 5001, targetPort: peers}
---
# This name resolves while a pod is ready and not being deleted. A pod that is deleted waits only for such pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "chronik.name" . }}-ready
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
spec:
  clusterIP: None
  selector:
    {{- include "chronik.selector" . | nindent 4 }}
  ports:
    - {name: peers, port: 5001, targetPort: peers}
