{{- $name := include "chronik.name" . }}
{{- $hooks := dict }}
{{- $apply := .Values.apply | default dict }}
{{- if and $apply.file $apply.existingConfigMap }}{{ fail "set either apply.file or apply.existingConfigMap" }}{{ end }}
{{- /* replicas=0 stops the cluster, and removes no node. */}}
{{- if gt (int .Values.replicas) 0 }}
{{- $_ := set $hooks "scale-down" "pre-upgrade,pre-rollback" }}
{{- if (.Values.sasl).usersSecret }}{{ $_ := set $hooks "users" "post-upgrade" }}{{ end }}
{{- if or $apply.file $apply.existingConfigMap }}{{ $_ := set $hooks "apply" "post-install,post-upgrade" }}{{ end }}
# The number of nodes, for the next scale-down hook. As a hook, it outlasts replicas=0 and changes only after a drain.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-size
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  replicas: {{ int .Values.replicas | quote }}
{{- end }}
{{- with $apply.file }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-apply
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
data:
  cluster.yaml: {{ toJson . }}
{{- end }}
{{- /* Of the user's volumes, hooks get those that may hold credentials. Others may not be mountable twice. */}}
{{- $volumes := dict }}
{{- range .Values.volumes }}{{ if or .secret .configMap .projected }}{{ $_ := set $volumes .name . }}{{ end }}{{ end }}
{{- range $hook, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $hook }}
  labels:
    {{- include "chronik.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- include "chronik.hookSelector" $ | nindent 8 }}
    spec:
      {{- include "chronik.pod" $ | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: {{ $hook }}
          {{- include "chronik.container" $ | nindent 10 }}
          command: [bash, -c, {{ include "chronik.literal" ($.Files.Get (printf "files/%s.sh" $hook)) }}]
          env:
            - {name: BOOTSTRAP, value: "{{ include "chronik.service" $ }}:9092"}
            - {name: NAME, value: {{ $name }}}
            - {name: PODS, value: {{ include "chronik.pods" $ }}}
            - {name: REPLICAS, value: {{ int $.Values.replicas | quote }}}
            - name: RECORDED_REPLICAS
              valueFrom: {configMapKeyRef: {name: {{ $name }}-size, key: replicas, optional: true}}
            - name: PRESENT_REPLICAS
              value: {{ lookup "apps/v1" "StatefulSet" $.Release.Namespace $name | dig "spec" "replicas" 0 | quote }}
            {{- if eq $hook "apply" }}
            - {name: FILE, value: /etc/chronik/apply/cluster.yaml}
            - {name: PRUNE, value: {{ eq true $apply.prune | quote }}}
            {{- end }}
            {{- include "chronik.env" $ | indent 12 }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {{ toJson ($.Values.resources).limits }}
          volumeMounts:
            {{- include "chronik.mounts" $ | indent 12 }}
            {{- if eq $hook "apply" }}
            - {name: chronik-apply, mountPath: /etc/chronik/apply, readOnly: true}
            {{- end }}
            {{- range $.Values.volumeMounts }}
            {{- if hasKey $volumes .name }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
      volumes:
        {{- include "chronik.volumes" $ | indent 8 }}
        {{- if eq $hook "apply" }}
        - {name: chronik-apply, configMap: {name: {{ $apply.existingConfigMap | default (print $name "-apply") | quote }}}}
        {{- end }}
        {{- range $volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
