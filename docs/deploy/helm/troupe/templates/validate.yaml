{{- /* Refuses values that would be ignored or would break a running cluster. Renders nothing. */}}
{{- $v := .Values }}
{{- $name := include "troupe.name" . }}
{{- $replicas := int $v.replicas }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,48}[a-z0-9])?$" $name) }}
  {{- fail (printf "%s must be a letter and up to 49 letters, digits or hyphens: set fullnameOverride" $name) }}
{{- else if eq (empty $v.security.secret) (empty $v.security.open) }}
  {{- fail "set either security.secret (TLS and authentication) or security.open=true (neither)" }}
{{- else if eq $replicas 2 }}
  {{- fail "replicas must be 1 or at least 3: two brokers tolerate no failure" }}
{{- else if and $v.metrics.serviceMonitor.labels (not $v.metrics.serviceMonitor.enabled) }}
  {{- fail "metrics.serviceMonitor.labels needs metrics.serviceMonitor.enabled" }}
{{- end }}

{{- with $v.external }}
  {{- if not .addresses }}
    {{- if or .annotations .sourceRanges .externalTrafficPolicy .loadBalancerClass (eq .type "NodePort") }}
      {{- fail "the values under external need external.addresses" }}
    {{- end }}
  {{- else if ne (len .addresses) $replicas }}
    {{- fail "external.addresses needs one address for each of the replicas" }}
  {{- else if $v.security.open }}
    {{- fail "external.addresses needs security.secret" }}
  {{- else if and .sourceRanges (eq .type "NodePort") }}
    {{- fail "external.sourceRanges needs external.type=LoadBalancer" }}
  {{- else if and .loadBalancerClass (eq .type "NodePort") }}
    {{- fail "external.loadBalancerClass needs external.type=LoadBalancer" }}
  {{- end }}
{{- end }}

{{- $tiering := include "troupe.tiering" . | fromJson }}
{{- $storeSettings := keys $tiering.config $tiering.secretConfig }}
{{- if and $storeSettings (not ($v.tieredStorage).url) }}
  {{- fail "the values under tieredStorage and backup need tieredStorage.url" }}
{{- else if and ($v.backup).enabled (not (($v.backup).encryptionKey).secret) }}
  {{- fail "backup.enabled needs backup.encryptionKey.secret" }}
{{- else if and ($v.serviceAccount).annotations (not $v.serviceAccount.create) }}
  {{- fail "serviceAccount.annotations needs serviceAccount.create" }}
{{- else if and $v.serviceAccountName ($v.serviceAccount).name }}
  {{- fail "set either serviceAccountName or serviceAccount.name" }}
{{- end }}

{{- $managed := list "node.id" "broker.id" "log.dir" "log.dirs" "metadata.log.dir" "listeners" "advertised.listeners"
  "listener.security.protocol.map" "http.listener" "http.security.protocol" "protected.mode" "peer.listeners"
  "peer.advertised.listeners" "peer.join" "peer.bootstrap.expect" "controller.quorum.voters"
  "controller.quorum.bootstrap.servers" "controller.listener.names" "process.roles" "schema.registry.listeners" }}
{{- range keys $v.config $v.secretConfig }}
  {{- if or (has . $managed) (and $v.rack.fromZone (eq . "broker.rack")) }}
    {{- fail (printf "%s is managed by the chart: remove it from config and secretConfig" .) }}
  {{- else if has . $storeSettings }}
    {{- $by := ternary "backup" "tieredStorage" (hasPrefix "backup." .) }}
    {{- fail (printf "%s is set by %s: remove it from config and secretConfig" . $by) }}
  {{- else if and (hasKey $v.config .) (hasKey $v.secretConfig .) }}
    {{- fail (printf "%s is in both config and secretConfig" .) }}
  {{- else if and $v.security.open (regexMatch "^(listener\\.name\\.internal\\.)?(ssl|sasl)\\." .) }}
    {{- fail (printf "%s needs security.secret: with security.open, clients use plaintext" .) }}
  {{- end }}
{{- end }}
{{- range keys $v.env }}
  {{- if regexMatch "^(TROUPE_|KAFKA_|POD_(NAME|ZONE)$)" . }}
    {{- fail (printf "env.%s is reserved: broker settings belong in config or secretConfig" .) }}
  {{- end }}
{{- end }}
{{- range keys $v.podLabels $v.podAnnotations $v.metrics.serviceMonitor.labels }}
  {{- if regexMatch "^(app.kubernetes.io/(name|instance|managed-by)|helm.sh/chart|troupe/config)$" . }}
    {{- fail (printf "the label or annotation %s is managed by the chart" .) }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if and (lt $replicas (int .spec.replicas)) (ne $replicas (int $v.scaleDownTo)) }}
    {{- fail (printf "run 'troupe cluster decommission' for departing brokers, then set scaleDownTo=%d" $replicas) }}
  {{- else if ne (dig "metadata" "annotations" "troupe/protocol" "" .) (include "troupe.protocol" $) }}
    {{- fail "security cannot be turned on or off in a rolling update: see docs/kubernetes.md" }}
  {{- end }}
{{- end }}
