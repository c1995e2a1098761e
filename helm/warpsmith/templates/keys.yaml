{{- if not .Values.keys.existingSecret }}
{{- $name := include "warpsmith.secret" . }}
{{- $who := list . "keys" }}
# The Job below fills this Secret, and may access nothing else. An upgrade only adds missing keys.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }}}
---
{{- $template := include "warpsmith.keysPod" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $template | sha256sum | trunc 6 }}  # A Job's pod is immutable, so a changed pod needs a new Job.
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  template: {{- $template }}
{{- end }}

{{- define "warpsmith.keysPod" }}
{{- $who := list . "keys" }}
{{- /* The Job needs its own account, also if `podDefaults` names another. */}}
{{- $account := dict "serviceAccountName" (include "warpsmith.secret" .) }}
{{- $pod := include "warpsmith.podSettings" (list . $account .Values.keys.pod) | fromJson }}
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.keysSpec" .)) | nindent 6 }}
{{- end }}

{{- define "warpsmith.keysSpec" }}
{{- $name := include "warpsmith.secret" . }}
restartPolicy: OnFailure
containers:
  - name: keys
    {{- include "warpsmith.container" (list . "tools") | nindent 4 }}
    args:
      - sh
      - -euc
      - | {{- .Files.Get "files/make-keys.sh" | nindent 8 }}
    env:
      - {name: SECRET, value: "https://kubernetes.default.svc/api/v1/namespaces/{{ .Release.Namespace }}/secrets/{{ $name }}"}
      - {name: GATEWAY, value: {{ include "warpsmith.name" . }}-gateway}
      - {name: REDIS, value: {{ include "warpsmith.name" . }}-redis}
      - {name: TENANTS, value: {{ .Values.keys.tenants | default list | join " " | quote }}}
      - {name: RULES, value: {{ (.Values.gateway.oidc).rules | default list | join "\n" | quote }}}
      - {name: NAMESPACE, value: {{ .Release.Namespace }}}
    resources:
      requests: {cpu: 10m, memory: 32Mi}
      limits: {memory: 128Mi}
    volumeMounts:
      - {name: account, mountPath: /account, readOnly: true}
      - {name: work, mountPath: /work}
volumes:
  - {name: work, emptyDir: {medium: Memory}}
  - name: account
    projected:
      sources:
        - serviceAccountToken: {path: token, expirationSeconds: 3600}
        - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
