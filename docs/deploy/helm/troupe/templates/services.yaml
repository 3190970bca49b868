{{- $name := include "troupe.name" . }}
# The bootstrap address for clients.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  {{- include "troupe.metadata" . | nindent 2 }}
spec:
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    {{- if .Values.schemaRegistry.enabled }}
    - {name: registry, port: 8081, targetPort: registry}  # by name, to skip pods that are not updated yet
    {{- end }}
---
# The DNS names of the pods. Brokers need them to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-pods
  {{- include "troupe.metadata" . | nindent 2 }}
    app.kubernetes.io/component: pods
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092}
    - {name: peer, port: 9095}
    - {name: http, port: 9644}
{{- $external := .Values.external }}
{{- range $i, $address := $external.addresses }}
{{- $port := splitList ":" $address | last }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $i }}-external
  {{- include "troupe.metadata" $ | nindent 2 }}
  annotations: {{ toJson $external.annotations | replace "{host}" (trimSuffix (print ":" $port) $address) }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true  # a broker can lead some partitions while it catches up on others
  {{- range $key, $value := pick $external "externalTrafficPolicy" "loadBalancerClass" }}
  {{- if $value }}
  {{ $key }}: {{ quote $value }}
  {{- end }}
  {{- end }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }}
  ports:
    - name: external
      port: {{ $port }}
      targetPort: 9094
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
{{- end }}
