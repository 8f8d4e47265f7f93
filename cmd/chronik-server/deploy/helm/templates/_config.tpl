{{/* --set config.a.b=1 makes nested maps. They sort before a file's key "a.b", and so override it. */}}
{{- define "chronik.flatten" -}}
{{- range $key, $value := .from }}
  {{- $name := print $.prefix $key }}
  {{- if kindIs "map" $value }}
    {{- include "chronik.flatten" (dict "from" $value "to" $.to "prefix" (print $name ".")) }}
  {{- else if not (or (kindIs "invalid" $value) (hasKey $.to $name)) }}
    {{- $_ := set $.to $name (include "chronik.value" $value) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The variable that sets a broker config or an option. */}}
{{- define "chronik.variable" -}}
{{- if hasSuffix "cluster-secret" . }}CHRONIK_{{ replace "-" "_" . | upper }}
{{- else }}KAFKA_{{ replace "_" "__" . | replace "-" "___" | replace "." "_" | upper }}{{ end }}
{{- end }}

{{/* "true" for a setting whose value belongs in the Secret. */}}
{{- define "chronik.isSecret" -}}
{{- if regexMatch `(password|passphrase|secret|secret\.key|keystore\.key|jaas\.config)$` . }}true{{ end }}
{{- end }}

{{/* All broker settings as JSON: "public" ones may be arguments, "secret" ones may not. */}}
{{- define "chronik.config" -}}
{{- $own := dict }}
{{- $protocol := include "chronik.protocol" . }}
{{- if (.Values.external).enabled }}
  {{- $_ := set $own "listeners" (printf "%s://:9092,EXTERNAL://:9094" $protocol) }}
  {{- $_ := set $own "listener.security.protocol.map" (printf "%[1]s:%[1]s,EXTERNAL:%[1]s" $protocol) }}
{{- else if ne $protocol "PLAINTEXT" }}
  {{- $_ := set $own "listeners" (printf "%s://:9092" $protocol) }}
{{- end }}
{{- if (.Values.tls).existingSecret }}
  {{- $_ := set $own "ssl.keystore.location" "/etc/chronik/tls/tls.crt" }}
  {{- $_ := set $own "ssl.key.location" "/etc/chronik/tls/tls.key" }}
{{- end }}
{{- if (.Values.tls).clientAuth }}
  {{- if ne $protocol "SSL" }}
    {{- fail "tls.clientAuth needs tls.existingSecret, and excludes sasl.usersSecret" }}
  {{- end }}
  {{- $_ := set $own "ssl.client.auth" "required" }}
  {{- $_ := set $own "ssl.truststore.location" "/etc/chronik/tls/ca.crt" }}
{{- end }}
{{- $all := dict }}
{{- include "chronik.flatten" (dict "from" .Values.config "to" $all "prefix" "") }}
{{- if (.Values.sasl).usersSecret }}
  {{- $_ := merge $all (dict "sasl.enabled.mechanisms" "SCRAM-SHA-512") }}
  {{- if ne false .Values.sasl.acls }}
    {{- $_ := set $own "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}
    {{- $admin := print "User:" (.Values.sasl.adminUser | default "admin") }}
    {{- $_ := set $all "super.users" (list $admin (get $all "super.users") | compact | join ";") }}
  {{- end }}
{{- end }}
{{- range $key, $value := $own }}
  {{- if and (hasKey $all $key) (ne (get $all $key) $value) }}
    {{- fail (printf "config.%s conflicts with the values tls, sasl or external; remove it" $key) }}
  {{- end }}
{{- end }}
{{- $out := dict "public" dict "secret" dict }}
{{- range $key, $value := merge $all $own }}
  {{- $secret := not (include "chronik.isSecret" $key | empty) }}
  {{- $_ := set (ternary $out.secret $out.public $secret) $key $value }}
{{- end }}
{{- toJson $out }}
{{- end }}

{{/* The content of the chart's Secret as JSON. Nothing is generated: that would change whenever the chart is rendered. */}}
{{- define "chronik.secretData" -}}
{{- $data := (include "chronik.config" . | fromJson).secret }}
{{- /* The node reads a KAFKA_* variable as a line of a properties file. */}}
{{- range $key, $value := $data }}
  {{- if hasPrefix "KAFKA_" (include "chronik.variable" $key) }}{{ $_ := set $data $key (replace `\` `\\` $value) }}{{ end }}
{{- end }}
{{- if not .Values.clusterSecret.existingSecret }}
  {{- $_ := set $data "cluster-secret" (required "set clusterSecret.value or clusterSecret.existingSecret" .Values.clusterSecret.value | toString) }}
  {{- /* Empty, not absent, which overwrites the value of an older chart even without access to the cluster. */}}
  {{- $_ := merge $data (dict "previous-cluster-secret" (.Values.clusterSecret.previous | default "" | toString)) }}
{{- else if .Values.clusterSecret.previous }}
  {{- fail "clusterSecret.previous needs clusterSecret.value; add the key previous-cluster-secret to your own Secret instead" }}
{{- end }}
{{- toJson $data }}
{{- end }}
