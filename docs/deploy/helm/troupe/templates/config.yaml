{{- /*
One file for each pod, in a Secret because settings can be passwords. A cluster is bootstrapped only if the volumes of
ALL pods are empty, and a pod beyond `replicas` has no file and does not start. So new pods never form a second cluster.
*/}}
{{- $name := include "troupe.name" . }}
{{- $hosts := list }}
{{- range until (int .Values.replicas) }}
  {{- $hosts = append $hosts (printf "%s-%d.%s-pods.%s" $name . $name (include "troupe.domain" $)) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-config
  {{- include "troupe.metadata" . | nindent 2 }}
data:
  {{- range $i, $host := $hosts }}
  {{- $advertised := printf "INTERNAL://%s:9092" $host }}
  {{- with $.Values.external.addresses }}
    {{- $advertised = printf "%s,EXTERNAL://%s" $advertised (index . $i) }}
  {{- end }}
  {{ $name }}-{{ $i }}.properties: {{ list
    (printf "node.id=%d" $i)
    (printf "advertised.listeners=%s" $advertised)
    (printf "peer.advertised.listeners=%s:9095" $host)
    (printf "peer.join=%s:9095" (join ":9095," $hosts))
    (printf "peer.bootstrap.expect=%d" (len $hosts))
    (include "troupe.properties" $) | join "\n" | b64enc }}
  {{- end }}
