{{/* What the pods of nodes and hooks have in common. */}}
{{- define "chronik.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ include "chronik.strings" .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $imageUser := dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 }}
{{- range $key, $value := dig "podSecurityContext" $imageUser .Values.AsMap }}
  {{- if not (has (toJson $value) (list "null" `""`)) }}{{ $_ := set $context $key $value }}{{ end }}
{{- end }}
securityContext: {{ toJson $context }}
{{- end }}

{{- define "chronik.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (include "chronik.value" .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The credentials of chronik-server's commands, and then the user's variables. */}}
{{- define "chronik.env" -}}
{{- if (.Values.tls).existingSecret }}
- {name: CHRONIK_CLIENT_TLS_CA, value: /etc/chronik/tls/ca.crt}
{{- end }}
{{- if (.Values.tls).clientAuth }}
- {name: CHRONIK_CLIENT_TLS_CERT, value: /etc/chronik/tls/tls.crt}
- {name: CHRONIK_CLIENT_TLS_KEY, value: /etc/chronik/tls/tls.key}
{{- end }}
{{- if (.Values.sasl).usersSecret }}
- {name: USERS_DIR, value: /etc/chronik/users}
- {name: ADMIN_USER, value: {{ .Values.sasl.adminUser | default "admin" | quote }}}
- {name: CHRONIK_CLIENT_USER, value: $(ADMIN_USER)}
- {name: CHRONIK_CLIENT_PASSWORD_FILE, value: $(USERS_DIR)/$(ADMIN_USER)}
{{- end }}
{{- range .Values.env }}
{{- if not (kindIs "invalid" .value) }}{{ $_ := set . "value" (include "chronik.value" .value) }}{{ end }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "chronik.mounts" -}}
{{- if (.Values.tls).existingSecret }}
- {name: chronik-tls, mountPath: /etc/chronik/tls, readOnly: true}
{{- end }}
{{- if (.Values.sasl).usersSecret }}
- {name: chronik-users, mountPath: /etc/chronik/users, readOnly: true}
{{- end }}
{{- end }}

{{- define "chronik.volumes" -}}
{{- with (.Values.tls).existingSecret }}
- {name: chronik-tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
{{- end }}
{{- with (.Values.sasl).usersSecret }}
- {name: chronik-users, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
{{- end }}
{{- end }}
