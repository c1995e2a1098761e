{{- $name := include "warpsmith.name" . }}
{{- $who := list . "agent-profile" }}
{{- $tolerations := list }}
{{- $needed := false }}
{{- range $worker := include "warpsmith.pools" . | fromJson }}
{{- if $worker.agents }}
{{- $needed = true }}
{{- $tolerations = concat $tolerations (($worker.pod).tolerations | default list) | uniq }}
{{- end }}
{{- end }}
{{- if $needed }}
{{- if not .Values.agentSandbox }}
{{- fail "the defaults of `agentSandbox` are missing, because --reuse-values keeps those of the older chart: upgrade once with --reset-then-reuse-values" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-agents
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
data:
  models.toml: |
    [mini-swe-agent]
    agent = "mini-swe-agent"

    [codex]
    agent = "codex"
  seccomp.json: | {{- .Files.Get "files/agents-seccomp.json" | trim | nindent 4 }}
{{- if .Values.agentSandbox.installProfile }}
{{- $pod := include "warpsmith.podSettings" (list . (dict "tolerations" $tolerations) .Values.agentSandbox.pod) | fromJson }}
---
# The kubelet reads a seccomp profile from its node's disk, and retries a container until the file is there.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}-agent-profile
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
  template:
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.agentProfileSpec" .)) | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-agent-profile
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  {{ include "warpsmith.peer" $who }}
  policyTypes: [Ingress, Egress]
{{- end }}
{{- end }}
{{- end }}

{{/* Returns the profile's file name, given $. It changes with the content, so releases of the chart can share a node. */}}
{{- define "warpsmith.agentProfileName" -}}
agents-{{ .Files.Get "files/agents-seccomp.json" | sha256sum | trunc 8 }}.json
{{- end }}

{{/* Renders the fields that a worker's security context needs for the agents' namespaces, given $. */}}
{{- define "warpsmith.agentProfiles" -}}
{{- $sandbox := .Values.agentSandbox | default dict -}}
seccompProfile: {{ $sandbox.seccompProfile | default (dict "type" "Localhost" "localhostProfile" (printf "warpsmith/%s" (include "warpsmith.agentProfileName" .))) | toJson }}
{{- if and $sandbox.appArmorProfile (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
appArmorProfile: {{ toJson $sandbox.appArmorProfile }}
{{- end }}
{{- end }}

{{- define "warpsmith.agentProfileSpec" }}
{{- $file := printf "/profiles/%s" (include "warpsmith.agentProfileName" .) }}
terminationGracePeriodSeconds: 1
containers:
  - name: install
    {{- include "warpsmith.container" (list . "tools") | nindent 4 }}
      # The node's folder belongs to root. The container needs no capability to write there.
      runAsNonRoot: false
      runAsUser: 0
    args: [sh, -ec, "cp /agents/seccomp.json {{ $file }}.$HOSTNAME; mv {{ $file }}.$HOSTNAME {{ $file }}; exec sleep infinity"]
    resources:
      requests: {cpu: 1m, memory: 8Mi}
      limits: {memory: 32Mi}
    volumeMounts:
      - {name: agents, mountPath: /agents, readOnly: true}
      - {name: profiles, mountPath: /profiles}
volumes:
  - {name: agents, configMap: {name: {{ include "warpsmith.name" . }}-agents}}
  - {name: profiles, hostPath: {path: {{ .Values.agentSandbox.kubeletRoot }}/seccomp/warpsmith, type: DirectoryOrCreate}}
{{- end }}
