{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "chronik.serviceAccount" . | quote }}
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
  annotations: {{ include "chronik.strings" .Values.serviceAccount.annotations }}
automountServiceAccountToken: false
{{- end }}
{{- if (.Values.racks).enabled }}
{{- if eq (include "chronik.serviceAccount" .) "default" }}
{{- fail "racks.enabled grants a right that other pods must not share; set serviceAccount.create or serviceAccount.name" }}
{{- end }}
{{- $role := printf "%s:%s:zone" .Release.Namespace (include "chronik.name" .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $role }}
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $role }}
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "chronik.serviceAccount" . | quote }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
