{{- if not .Values.keys.existingSecret }}
{{- $name := include "warpsmith.secret" . }}
{{- $who := list . "keys" }}
# The Job below fills this Secret, and may access only it and its saved copy. An upgrade only adds missing keys.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
{{- $installed := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $saves := and .Release.IsUpgrade (hasKey ($installed.data | default dict) "peers.toml") }}
{{- if $saves }}
---
# A forced upgrade or rollback empties the Secret above, and the Job then restores it from this copy. A hook's Job fills
# the copy, because Helm stores and prints the data of a manifest.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-saved
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: before-hook-creation}
  ownerReferences: [{apiVersion: v1, kind: Secret, name: {{ $name }}, uid: {{ quote $installed.metadata.uid }}}]
---
# Hooks run before the upgrade has changed the account's own Role.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-save
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-saved], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-save
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
  annotations: {helm.sh/hook: pre-upgrade, helm.sh/hook-weight: "-1", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-save}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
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
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}, {{ $name }}-saved], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}
---
{{- $template := include "warpsmith.keysPod" (list . "fill") }}
apiVersion: batch/v1
kind: Job
metadata:
  # A Job runs once and is immutable, so each revision and each changed pod needs a new Job.
  name: {{ $name }}-{{ .Release.Revision }}-{{ $template | sha256sum | trunc 6 }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  # A rollback after a failed upgrade applies this manifest to the existing Job, which would remove a generated selector.
  manualSelector: true
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
      revision: {{ quote .Release.Revision }}
  template: {{- $template }}
---
{{- $template = include "warpsmith.keysPod" (list . "save") }}
# This Job updates the saved copy before an upgrade or a rollback. An older copy would bring back revoked keys.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-save-{{ $template | sha256sum | trunc 6 }}
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
  annotations: {helm.sh/hook: "pre-rollback{{ if $saves }},pre-upgrade{{ end }}", helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded"}
spec:
  template: {{- $template }}
{{- end }}

{{- define "warpsmith.keysPod" }}
{{- $action := last . }}
{{- with first . }}
{{- $who := list . "keys" }}
{{- /* The Job needs its own account, also if `podDefaults` names another. */}}
{{- $account := dict "serviceAccountName" (include "warpsmith.secret" .) }}
{{- $revision := dict "labels" (dict "revision" (eq $action "save" | ternary "save" (toString .Release.Revision))) }}
{{- $pod := include "warpsmith.podSettings" (list . $account .Values.keys.pod $revision) | fromJson }}
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.keysSpec" (list . $action))) | nindent 6 }}
{{- end }}
{{- end }}

{{- define "warpsmith.keysSpec" }}
{{- $action := last . }}
{{- with first . }}
{{- $name := include "warpsmith.secret" . }}
{{- $gateway := printf "%s-gateway" (include "warpsmith.name" .) }}
{{- $qualified := printf "%s.%s" $gateway .Release.Namespace }}
{{- $names := list }}
{{- range concat (list $gateway $qualified (print $qualified ".svc") (print $qualified ".svc.cluster.local") "localhost") (.Values.gateway.certificateNames | default list) }}
{{- $names = append $names (printf "%s:%s" (regexMatch "^[0-9.]+$|:" . | ternary "IP" "DNS") .) }}
{{- end }}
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
      - {name: ACTION, value: {{ $action }}}
      - {name: GATEWAY, value: {{ $gateway }}}
      - {name: GATEWAY_NAMES, value: {{ join "," $names | quote }}}
      - {name: REDIS, value: {{ include "warpsmith.name" . }}-redis}
      - {name: TENANTS, value: {{ .Values.keys.tenants | default list | join " " | quote }}}
      - {name: RULES, value: {{ (.Values.gateway.oidc).rules | default list | join "\n" | quote }}}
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
{{- end }}
