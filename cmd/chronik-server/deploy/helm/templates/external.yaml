{{- if (.Values.external).enabled }}
{{- $external := .Values.external }}
{{- if not (or (.Values.sasl).usersSecret (.Values.tls).clientAuth $external.allowAnonymous) }}
{{- fail "external.enabled would let anyone in; set sasl.usersSecret, tls.clientAuth or external.allowAnonymous" }}
{{- end }}
{{- if and $external.addresses (lt (len $external.addresses) (int .Values.replicas)) }}
{{- fail "external.addresses needs one HOST:PORT for each of the replicas" }}
{{- end }}
{{- $type := $external.type | default "LoadBalancer" }}
{{- range until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" (include "chronik.name" $) . }}
{{- $annotations := deepCopy ($external.annotations | default dict) }}
{{- with $external.domain }}
{{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" (print $pod "." .) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-ext
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
  annotations: {{ include "chronik.strings" $annotations }}
spec:
  type: {{ $type }}
  publishNotReadyAddresses: true # a node may lead partitions before it is ready, and while it stops
  {{- if ne $type "ClusterIP" }}
  externalTrafficPolicy: Local # ACLs and connection limits need the client's address
  {{- end }}
  {{- if eq $type "LoadBalancer" }}
  loadBalancerSourceRanges: {{ toJson $external.sourceRanges }}
  {{- else if $external.sourceRanges }}
  {{- if not ($.Values.networkPolicy).enabled }}{{ fail "external.sourceRanges needs a LoadBalancer or networkPolicy.enabled" }}{{ end }}
  {{- end }}
  selector:
    {{- include "chronik.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: external
      port: 9094
      targetPort: external
      {{- if eq $type "NodePort" }}
      nodePort: {{ add (required "set external.firstNodePort" $external.firstNodePort) . }}
      {{- end }}
{{- end }}
{{- end }}
