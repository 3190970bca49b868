{{- $v := .Values }}
{{- $name := include "troupe.name" . }}
{{- $protocol := include "troupe.protocol" . }}
{{- $repository := required "set image.repository to an image built from the Dockerfile" $v.image.repository }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  {{- include "troupe.metadata" . | nindent 2 }}
  annotations:
    troupe/protocol: {{ $protocol }}
spec:
  replicas: {{ int $v.replicas }}
  serviceName: {{ $name }}-pods
  podManagementPolicy: Parallel  # no pod is ready without a quorum
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "troupe.selector" . | nindent 8 }}
        {{- with $v.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        troupe/config: {{ print (include "troupe.properties" .) $v.external.addresses | sha256sum | quote }}
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      {{- with include "troupe.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      enableServiceLinks: false  # a Service named kafka or troupe would add variables that look like settings
      terminationGracePeriodSeconds: 60
      securityContext: {{ toJson $v.podSecurityContext }}
      {{- range $key, $value := pick $v "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if $value }}
      {{ $key }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      {{- $brokers := dict "matchLabels" (include "troupe.selector" . | fromYaml) }}
      {{- $sameNode := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $brokers }}
      affinity:
        podAntiAffinity:
          {{- if $v.oneBrokerPerNode }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $sameNode }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $sameNode }}}]
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ if $v.rack.fromZone }}DoNotSchedule{{ else }}ScheduleAnyway{{ end }}
          labelSelector: {{ toJson $brokers }}
      containers:
        - name: troupe
          image: {{ printf "%s:%s" $repository ($v.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args:
            - start
            - --config=/etc/troupe/config/$(POD_NAME).properties
            - --set=log.dirs=/var/lib/troupe/data
            - --set=listeners=INTERNAL://:9092{{ if $v.external.addresses }},EXTERNAL://:9094{{ end }}
            - --set=listener.security.protocol.map=INTERNAL:{{ $protocol }},EXTERNAL:{{ $protocol }}
            - --set=peer.listeners=:9095
            - --set=http.listener=:9644
            {{- if $v.schemaRegistry.enabled }}
            - --set=schema.registry.listeners={{ if $v.security.secret }}https{{ else }}http{{ end }}://:8081
            {{- end }}
            - --set=protected.mode={{ not (or $v.security.open $v.metrics.remote $v.metrics.serviceMonitor.enabled) }}
            {{- if $v.rack.fromZone }}
            - --rack=$(POD_ZONE)
            {{- end }}
            {{- if $v.security.secret }}
            - --secure
            - --secure-from=/etc/troupe/secure
            {{- range list $name (print $name "-pods") }}
            - --secure-host={{ . }},{{ . }}.{{ $.Release.Namespace }},{{ . }}.{{ $.Release.Namespace }}.svc
            - --secure-host={{ . }}.{{ include "troupe.domain" $ }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if $v.rack.fromZone }}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            {{- $storeKeys := (include "troupe.tiering" . | fromJson).secretConfig }}
            {{- range $key, $ref := merge $storeKeys ($v.secretConfig | default dict) }}
            - name: TROUPE_{{ $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper }}
              valueFrom: {secretKeyRef: {{ toJson $ref }}}
            {{- end }}
            {{- range $key, $value := $v.env }}
            - name: {{ quote $key }}
              {{- if kindIs "map" $value }}
              valueFrom: {{ toJson $value.valueFrom }}
              {{- else }}
              value: {{ include "troupe.text" (list $key $value) | replace "$" "$$" | quote }}
              {{- end }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: peer, containerPort: 9095}
            - {name: http, containerPort: 9644}
            {{- if $v.schemaRegistry.enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            {{- if $v.external.addresses }}
            - {name: external, containerPort: 9094}
            {{- end }}
          # Not /startupz: a restart does not help with a long log recovery, a missing quorum or a full disk.
          startupProbe:
            httpGet: {path: /livez, port: 9644}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 450
          livenessProbe:
            httpGet: {path: /livez, port: 9644}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz/in-sync, port: 9644}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson $v.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /var/lib/troupe}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/troupe/config, readOnly: true}
            {{- if $v.security.secret }}
            - {name: secure, mountPath: /etc/troupe/secure, readOnly: true}
            {{- end }}
            {{- range $i, $secret := $v.secretMounts }}
            - {name: secret-{{ $i }}, mountPath: /etc/troupe/secrets/{{ $secret }}, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, secret: {secretName: {{ $name }}-config}}
        {{- with $v.security.secret }}
        - {name: secure, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- range $i, $secret := $v.secretMounts }}
        - {name: secret-{{ $i }}, secret: {secretName: {{ quote $secret }}}}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ quote $v.storage.size }}}}
        {{- with $v.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
