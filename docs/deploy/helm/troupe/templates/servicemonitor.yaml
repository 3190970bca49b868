{{- if .Values.metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "troupe.name" . | quote }}
  {{- include "troupe.metadata" . | nindent 2 }}
    {{- with .Values.metrics.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "troupe.selector" . | nindent 6 }}
      app.kubernetes.io/component: pods
  endpoints:
    - {port: http, path: /metrics, interval: {{ quote .Values.metrics.serviceMonitor.interval }}}
{{- end }}
