{{- if include "warpsmith.trains" . }}
{{- $name := include "warpsmith.name" . }}
{{- $who := list . "server" }}
{{- $training := .Values.training }}
{{- $servers := $training.servers }}
{{- $checksum := dict "annotations" (dict "checksum/models" (print (include "warpsmith.pullerModels" .) (include "warpsmith.filesText" .) | sha256sum)) }}
{{- $pod := include "warpsmith.podSettings" (list . (include "warpsmith.withCache" (list . "") | fromJson) $checksum $servers.pod) | fromJson }}
# Workers choose a replica themselves among this name's addresses, which are those of the ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-replicas
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "warpsmith.selector" $who | nindent 4 }}
  ports:
    - {name: model, port: 8000, targetPort: model}
    - {name: puller, port: 7412, targetPort: puller}
---
# Pullers relay weights to each other, so each pod has its own name.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-server
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "warpsmith.selector" $who | nindent 4 }}
  ports:
    - {name: model, port: 8000, targetPort: model}
    - {name: puller, port: 7412, targetPort: puller}
    - {name: relay, port: 7414, targetPort: relay}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-server
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  serviceName: {{ $name }}-server
  replicas: {{ $servers.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
  template:
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.serverSpec" .)) | nindent 6 }}
  {{- include "warpsmith.cacheTemplate" $who }}
{{- end }}

{{- define "warpsmith.serverSpec" }}
{{- $name := include "warpsmith.name" . }}
{{- $training := .Values.training }}
{{- $servers := $training.servers }}
{{- $settings := include "warpsmith.modelSettings" . | fromJson }}
{{- $puller := include "warpsmith.podSettings" (list . $servers.pod) | fromJson }}
{{- $command := include "warpsmith.serverCommand" . | fromJson }}
{{- include "warpsmith.chown" (list . "puller" $servers.resources "cache") }}
{{- /* The cluster's DNS may name a deleted pod for 30 s. The workers then move its replies. */}}
{{- $drain := dict "preStop" (dict "exec" (dict "command" (list "sleep" "40"))) }}
terminationGracePeriodSeconds: 60
containers:
  - name: warpsmith-server  # Alerts and dashboards select this name.
    {{- if $servers.image }}
    image: {{ $servers.image | quote }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    {{- include "warpsmith.unprivileged" . | nindent 4 }}
    {{- else }}
    {{- include "warpsmith.container" (list . "engine") | nindent 4 }}
    {{- end }}
    {{- if eq $servers.kind "embedded" }}
    args:
      - python3
      - -m
      - warpsmith_engine.serve
      - --model={{ $training.base }}
      - --name={{ $training.model }}
      - --listen={{ include "warpsmith.anyAddress" $ }}:8000
      - --dtype={{ $settings.dtype | default "auto" }}
      {{- with $settings.server_threads }}
      - --threads={{ int . }}
      {{- end }}
      - --device={{ include "warpsmith.device" (list "auto" $servers.resources) }}
    {{- else }}
    command: {{ toJson $command.command }}
    args:
      {{- include "warpsmith.append" (list $command.args 6) }}
    {{- end }}
      {{- include "warpsmith.append" (list $servers.args 6) }}
    env:
      # Another project's image has no account for this user, and its root is read-only.
      - {name: HOME, value: /tmp}
      - {name: USER, value: warpsmith}
      {{- $keys := dict "embedded" (dict "VLLM_API_KEY" "model-key") "vllm" (dict "VLLM_API_KEY" "model-key") "sglang" (dict "MODEL_KEY" "model-key" "MODEL_ADMIN_KEY" "model-admin-key") }}
      {{- range $variable, $key := get $keys $servers.kind | default dict }}
      - name: {{ $variable }}
        valueFrom: {secretKeyRef: {name: {{ include "warpsmith.secret" $ | quote }}, key: {{ $key }}}}
      {{- end }}
      {{- include "warpsmith.append" (list $command.env 6) }}
    ports:
      - {name: model, containerPort: 8000}
    startupProbe:  # The first start downloads the model, for up to an hour.
      httpGet: {path: /health, port: model}
      periodSeconds: 5
      timeoutSeconds: 10
      failureThreshold: 720
    livenessProbe:
      httpGet: {path: /health, port: model}
      periodSeconds: 30
      timeoutSeconds: 20
      failureThreshold: 20
    lifecycle: {{ toJson $drain }}
    resources: {{- toYaml $servers.resources | nindent 6 }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      - {name: weights, mountPath: /weights, readOnly: true}
      {{- if $training.files }}
      - {name: training, mountPath: /training, readOnly: true}
      {{- end }}
  - name: puller
    {{- include "warpsmith.container" (list . "puller") | nindent 4 }}
    args:
      - warpsmith-puller
      - --models=/training/puller.toml
      - --model={{ $training.model }}
      - --listen={{ include "warpsmith.anyAddress" $ }}:7412
      - --relay=tcp://$(POD_NAME).{{ $name }}-server:7414
      - --directory=/weights
      - --keys=/keys/worker.key
    env:
      {{- include "warpsmith.log" . | nindent 6 }}
      - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
      {{- include "warpsmith.append" (list $puller.env 6) }}
    ports:
      - {name: puller, containerPort: 7412}
      - {name: relay, containerPort: 7414}
    readinessProbe:
      httpGet: {path: /healthz, port: puller}
      periodSeconds: 5
      timeoutSeconds: 5
    lifecycle: {{ toJson $drain }}
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 2Gi}
    volumeMounts:
      - {name: weights, mountPath: /weights}
      - {name: training, mountPath: /training, readOnly: true}
      - {name: keys, mountPath: /keys, readOnly: true}
      {{- include "warpsmith.append" (list $puller.volumeMounts 6) }}
volumes:
  - {name: tmp, emptyDir: {}}
  - {name: weights, emptyDir: {sizeLimit: {{ $servers.scratchSize }}}}
  - {name: training, configMap: {name: {{ $name }}-models}}
  {{- include "warpsmith.keys" (list . "worker.key" "model-key" "model-admin-key") | nindent 2 }}
{{- end }}
