{{- $name := include "chronik.name" . }}
{{- $pods := printf "%s-nodes.%s" $name (include "chronik.domain" .) }}
{{- $founders := int .Values.founders }}
{{- if or (lt $founders 1) (and (lt (int .Values.replicas) $founders) (or .Release.IsInstall (gt (int .Values.replicas) 0))) }}
{{- fail "founders must be between 1 and replicas; for a single node, install with replicas=1 and founders=1" }}
{{- end }}
{{- $peers := list }}
{{- range until $founders }}
{{- $peers = append $peers (printf "%d@%s-%d.%s:5001" . $name . $pods) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "chronik.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ int .Values.replicas }}
  podManagementPolicy: Parallel # no pod is ready until a majority runs
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "chronik.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "chronik.labels" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      {{- if .Values.affinity }}
      affinity: {{ toJson .Values.affinity }}
      {{- else }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "chronik.selector" . | nindent 20 }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: chronik
          image: {{ printf "%s:%v" .Values.image.repository .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --node-id=ordinal
            - --data-dir=/data
            - --metrics-port=9093
            - --advertised-addr=$(POD_NAME).{{ $pods }}
            {{- range $key, $value := .Values.config }}
            - {{ printf "--override=%s=%s" $key (include "chronik.value" $value) | replace "$" "$$" | quote }}
            {{- end }}
            - raft-cluster
            - --peers={{ join "," $peers }}
            - --bootstrap
            - --join={{ $name }}.{{ include "chronik.domain" . }}:5001
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: CHRONIK_CLUSTER_SECRET
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.clusterSecret.existingSecret | default $name | quote }}
                  key: cluster-secret
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: metrics, containerPort: 9093}
            - {name: peers, containerPort: 5001}
          # /healthz answers during recovery and without a quorum, when a restart would not help.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            timeoutSeconds: 5
            periodSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes: {{ toJson .Values.volumes }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
