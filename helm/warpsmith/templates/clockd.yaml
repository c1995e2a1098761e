{{- if .Values.clockd.enabled }}
{{- $who := list . "clockd" }}
{{- /* clockd must run on every node that a GPU worker can run on, and must see the GPUs there. */}}
{{- $own := deepCopy (.Values.clockd.pod | default dict) }}
{{- range $worker := include "warpsmith.pools" . | fromJson }}
{{- if or $worker.lockClocks (ne $worker.device "host") }}
{{- $_ := set $own "tolerations" (concat ($own.tolerations | default list) (($worker.pod).tolerations | default list) | uniq) }}
{{- if and $worker.lockClocks ($worker.pod).runtimeClassName (not (hasKey $own "runtimeClassName")) }}
{{- $_ := set $own "runtimeClassName" ($worker.pod).runtimeClassName }}
{{- end }}
{{- end }}
{{- end }}
{{- $pod := include "warpsmith.podSettings" (list . $own) | fromJson }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ include "warpsmith.name" . }}-clockd
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
  template:
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.clockdSpec" .)) | nindent 6 }}
{{- end }}

{{- define "warpsmith.clockdSpec" }}
containers:
  - name: clockd
    {{- include "warpsmith.image" (list . "clockd") | nindent 4 }}
    securityContext:  # the driver lets only SYS_ADMIN lock clocks
      runAsNonRoot: false
      runAsUser: 0
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL], add: [SYS_ADMIN, CHOWN]}
    args: [warpsmith-clockd, --directory=/clockd, --group=warpsmith]
    env:
      {{- include "warpsmith.log" $ | nindent 6 }}
      - {name: WARPSMITH_METRICS, value: "{{ include "warpsmith.anyAddress" $ }}:9464"}
      - {name: NVIDIA_VISIBLE_DEVICES, value: all}
      - {name: NVIDIA_DRIVER_CAPABILITIES, value: utility}
    ports:
      - {name: metrics, containerPort: 9464}
    {{- include "warpsmith.probes" . | nindent 4 }}
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {memory: 128Mi}
    volumeMounts:
      - {name: clockd, mountPath: /clockd}
      - {name: tmp, mountPath: /tmp}
volumes:
  - {name: clockd, hostPath: {path: /var/lib/warpsmith-clockd, type: DirectoryOrCreate}}
  - {name: tmp, emptyDir: {}}
{{- end }}
