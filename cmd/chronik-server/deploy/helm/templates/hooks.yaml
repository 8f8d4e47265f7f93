{{- $name := include "chronik.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $liveReplicas := dig "spec" "replicas" 0 $live | int }}
{{- $liveStorage := "" }}
{{- with $live }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- $liveStorage = include "chronik.storage" (dict "className" $claim.storageClassName "size" $claim.resources.requests.storage) }}
{{- end }}
{{- $hooks := dict }}
{{- $apply := .Values.apply | default dict }}
{{- if and $apply.file $apply.existingConfigMap }}{{ fail "set either apply.file or apply.existingConfigMap" }}{{ end }}
{{- /* replicas=0 stops the cluster, and removes no node. */}}
{{- if gt (int .Values.replicas) 0 }}
{{- $_ := set $hooks "scale-down" "pre-upgrade,pre-rollback" }}
{{- if (.Values.sasl).usersSecret }}{{ $_ := set $hooks "users" "post-upgrade" }}{{ end }}
{{- if or $apply.file $apply.existingConfigMap }}{{ $_ := set $hooks "apply" "post-install,post-upgrade" }}{{ end }}
# The number of nodes and their storage, for the next scale-down hook. As a hook, it outlasts replicas=0 and changes only after a drain.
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
  storage: {{ include "chronik.storage" .Values.storage | quote }}
{{- if gt $liveReplicas (int .Values.replicas) }}
{{- /* Helm deletes whatever has a hook's name, so this name must not be one that a release can have. */}}
{{- $copy := include (print .Template.BasePath "/statefulset.yaml") . | fromYaml }}
{{- $labels := include "chronik.hookSelector" . | fromYaml }}
{{- $_ := set $copy.spec "replicas" 0 }}
{{- $_ := set $copy.spec.selector "matchLabels" $labels }}
{{- $_ := set $copy.spec.template.metadata "labels" $labels }}
---
# A copy without pods. If Kubernetes refuses the new StatefulSet, the upgrade ends here, before any node is removed.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dry-run-{{ sha256sum $name | trunc 16 }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec: {{ toJson $copy.spec }}
{{- end }}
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
    helm.sh/hook-delete-policy: before-hook-creation{{ if ne $hook "apply" }},hook-succeeded{{ end }}
spec:
  {{- if eq $hook "apply" }}
  ttlSecondsAfterFinished: 86400 # its log may have warnings
  podFailurePolicy: # see files/apply.sh; a pod that is killed may also have recorded the file
    rules: [{action: FailJob, onExitCodes: {operator: In, values: [4, 130, 137, 143]}}]
  {{- end }}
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
            {{- if eq $hook "scale-down" }}
            - {name: FOUNDERS, value: {{ include "chronik.founders" $ | quote }}}
            - name: RECORDED_REPLICAS
              valueFrom: {configMapKeyRef: {name: {{ $name }}-size, key: replicas, optional: true}}
            - {name: PRESENT_REPLICAS, value: {{ quote $liveReplicas }}}
            - {name: STORAGE, value: {{ include "chronik.storage" $.Values.storage | quote }}}
            - name: RECORDED_STORAGE
              valueFrom: {configMapKeyRef: {name: {{ $name }}-size, key: storage, optional: true}}
            - {name: PRESENT_STORAGE, value: {{ quote $liveStorage }}}
            {{- end }}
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
