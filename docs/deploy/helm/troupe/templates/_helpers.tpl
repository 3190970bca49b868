{{- define "troupe.name" -}}
{{ .Values.fullnameOverride | default (printf "%s-troupe" .Release.Name) }}
{{- end }}

{{- define "troupe.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "troupe.protocol" -}}
{{ if .Values.security.secret }}SASL_SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{/* Selectors are immutable: nothing here may depend on a version or a value. */}}
{{- define "troupe.selector" -}}
app.kubernetes.io/name: troupe
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The namespace and labels of an object. More labels may follow. */}}
{{- define "troupe.metadata" -}}
namespace: {{ quote .Release.Namespace }}
labels:
  {{- include "troupe.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ quote .Release.Service }}
  helm.sh/chart: {{ printf "troupe-%s" .Chart.Version | replace "+" "_" | quote }}
{{- end }}

{{/* The text of (list NAME VALUE). Helm reads numbers as float64, which has an exponent and rounds from 2^53. */}}
{{- define "troupe.text" }}
  {{- $value := last . }}
  {{- if and (kindIs "float64" $value) (or (ge $value 9007199254740992.0) (le $value -9007199254740992.0)) }}
    {{- fail (printf "%s: quote this number, or Helm rounds it" (first .)) }}
  {{- end }}
  {{- kindIs "string" $value | ternary $value (toJson $value) }}
{{- end }}

{{/* The brokers' service account, or nothing. The values are absent after an upgrade with --reuse-values. */}}
{{- define "troupe.serviceAccount" }}
  {{- $created := ternary (include "troupe.name" .) "" (not (empty (.Values.serviceAccount).create)) }}
  {{- .Values.serviceAccountName | default (.Values.serviceAccount).name | default $created }}
{{- end }}

{{/* The broker settings that tieredStorage and backup stand for, as JSON with the fields config and secretConfig. */}}
{{- define "troupe.tiering" }}
  {{- $config := dict }}
  {{- $secretConfig := dict }}
  {{- with .Values.tieredStorage }}
    {{- range $key, $value := dict "url" .url "endpoint" .endpoint "region" .region "role.arn" .roleArn
      "azure.account" .azureAccount "cache.bytes" .cacheBytes }}
      {{- if $value }}{{ $_ := set $config (print "remote.storage." $key) $value }}{{ end }}
    {{- end }}
    {{- with .credentials }}
      {{- if .secret }}
        {{- $secretConfig = dict "remote.storage.access.key.id" (dict "name" .secret "key" .accessKeyIdKey)
          "remote.storage.secret.access.key" (dict "name" .secret "key" .secretAccessKeyKey) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- with .Values.backup }}
    {{- range $key, $value := dict "enable" .enabled "url" .url "interval.ms" .intervalMs "retention.ms" .retentionMs
      "endpoint" .endpoint "region" .region "role.arn" .roleArn "azure.account" .azureAccount }}
      {{- if $value }}{{ $_ := set $config (print "backup." $key) $value }}{{ end }}
    {{- end }}
    {{- with .encryptionKey }}
      {{- if .secret }}{{ $_ := set $secretConfig "backup.encryption.key" (dict "name" .secret "key" .key) }}{{ end }}
    {{- end }}
  {{- end }}
  {{- dict "config" $config "secretConfig" $secretConfig | toJson }}
{{- end }}

{{/* The values of config, tieredStorage and backup as a properties file. */}}
{{- define "troupe.properties" }}
  {{- range $key, $value := merge (include "troupe.tiering" . | fromJson).config (.Values.config | default dict) }}
    {{- $text := include "troupe.text" (list $key $value) | replace "\\" "\\\\" | replace " " "\\u0020" }}
    {{- $text = $text | replace "\n" "\\n" | replace "\r" "\\r" | replace "\t" "\\t" | replace "\f" "\\f" }}
    {{- printf "%s=%s\n" $key $text }}
  {{- end }}
{{- end }}
