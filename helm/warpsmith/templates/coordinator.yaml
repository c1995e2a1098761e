{{- $name := include "warpsmith.name" . }}
{{- $who := list . "coordinator" }}
{{- $pod := include "warpsmith.podSettings" (list . .Values.coordinator.pod) | fromJson }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-coordinator
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  selector: {{- include "warpsmith.selector" $who | nindent 4 }}
  publishNotReadyAddresses: true  # it can say what it lacks
  ports:
    - {name: zeromq, port: 7411, targetPort: zeromq}
    - {name: metrics, port: 9464, targetPort: metrics}  # for KEDA
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-coordinator
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  serviceName: {{ $name }}-coordinator
  replicas: 1
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
  template:
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.coordinatorSpec" .)) | nindent 6 }}
  {{- include "warpsmith.storage" $who | nindent 2 }}

{{- define "warpsmith.coordinatorSpec" }}
{{- $name := include "warpsmith.name" . }}
{{- include "warpsmith.chown" (list . "coordinator" .Values.coordinator.resources "data") }}
containers:
  - name: coordinator
    {{- include "warpsmith.container" (list . "coordinator") | nindent 4 }}
    args:
      - warpsmith-coordinator
      - --listen=tcp://0.0.0.0:7411
      - --directory=/data
      - --keys=/keys/coordinator.key
      - --redis={{ .Values.redis.address | default (printf "%s:%s-redis:6379" (include "warpsmith.redisTls" . | empty | ternary "tcp" "tls") $name) }}
      {{- with .Values.coordinator.args }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    env:
      {{- include "warpsmith.log" $ | nindent 6 }}
      - {name: WARPSMITH_METRICS, value: "0.0.0.0:9464"}
      {{- with .Values.coordinator.keepStorePercent }}
      - {name: WARPSMITH_KEEP_STORE_PERCENT, value: {{ quote . }}}
      {{- end }}
      {{- include "warpsmith.redis" . | nindent 6 }}
    ports:
      - {name: zeromq, containerPort: 7411}
      - {name: metrics, containerPort: 9464}
    {{- include "warpsmith.probes" . | nindent 4 }}
    resources: {{- toYaml .Values.coordinator.resources | nindent 6 }}
    volumeMounts:
      - {name: data, mountPath: /data}
      - {name: tmp, mountPath: /tmp}
      - {name: keys, mountPath: /keys, readOnly: true}
      {{- if include "warpsmith.redisCa" . }}
      - {name: redis, mountPath: /redis, readOnly: true}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- with include "warpsmith.redisCa" . }}
  - {name: redis, secret: {{ . }}}
  {{- end }}
  {{- include "warpsmith.keys" (list . "coordinator.key") | nindent 2 }}
{{- end }}
