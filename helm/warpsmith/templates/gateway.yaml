{{- $name := include "warpsmith.name" . }}
{{- $who := list . "gateway" }}
{{- $pod := include "warpsmith.podSettings" (list . .Values.gateway.pod) | fromJson }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
  {{- with (.Values.gateway.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with (.Values.gateway.service).type }}
  type: {{ . }}
  {{- end }}
  selector: {{- include "warpsmith.selector" $who | nindent 4 }}
  ports:
    - {name: https, port: 443, targetPort: https}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  replicas: {{ .Values.gateway.replicas }}
  minReadySeconds: 5  # Every node learns of the new pod before an old one stops.
  strategy:
    rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
  template:
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.gatewaySpec" .)) | nindent 6 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
{{- with .Values.gateway.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: {{ .path | default "/" }}
            pathType: Prefix
            backend: {service: {name: {{ $name }}-gateway, port: {name: https}}}
  {{- with .tlsSecret }}
  tls:
    - {hosts: [{{ quote $.Values.gateway.ingress.host }}], secretName: {{ quote . }}}
  {{- end }}
{{- end }}
{{- end }}

{{- define "warpsmith.gatewaySpec" }}
{{- $name := include "warpsmith.name" . }}
{{- $oidc := .Values.gateway.oidc | default dict }}
{{- $mountsOidc := and $oidc.issuer (or $oidc.serviceAccounts $oidc.caSecret) }}
{{- $drainSeconds := dig "drainSeconds" 80 .Values.gateway | int }}
terminationGracePeriodSeconds: {{ add $drainSeconds 15 }}
containers:
  - name: gateway
    {{- include "warpsmith.container" (list . "gateway") | nindent 4 }}
    args:
      - warpsmith-gateway
      - --listen={{ include "warpsmith.anyAddress" $ }}:7480
      - --tokens=/keys/tokens
      - --certificate=/keys/tls.crt
      - --certificate-key=/keys/tls.key
      {{- with .Values.gateway.ingress.path | default "/" | trimSuffix "/" }}
      - --path-prefix={{ . }}
      {{- end }}
      {{- with $oidc.issuer }}
      - --oidc-issuer={{ . }}
      - {{ required "gateway.oidc.issuer needs gateway.oidc.audience" $oidc.audience | print "--oidc-audience=" | quote }}
      {{- if $mountsOidc }}
      - --oidc-ca=/oidc/ca.crt
      {{- end }}
      {{- if $oidc.serviceAccounts }}
      - --oidc-keys-url=https://kubernetes.default.svc/openid/v1/jwks
      - --oidc-bearer-file=/oidc/token
      {{- end }}
      {{- end }}
      {{- with .Values.gateway.args }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    env:  # for `kubectl exec ... -- warpsmith`, too
      {{- include "warpsmith.log" $ | nindent 6 }}
      - {name: WARPSMITH_COORDINATOR, value: "{{ include "warpsmith.coordinators" $ }}"}
      - {name: WARPSMITH_KEYS, value: /keys/operator.key}
      - {name: WARPSMITH_GATEWAY_DRAIN_GRACE_S, value: {{ quote $drainSeconds }}}
    ports:
      - {name: https, containerPort: 7480}
    # A gateway without connections exits on SIGTERM, so the signal waits until the nodes have removed its endpoint.
    lifecycle:
      preStop: {exec: {command: [sleep, "10"]}}
    # A new pod gets requests once it has reached the coordinator. It then stays in the Service while the coordinator restarts.
    startupProbe:
      httpGet: {path: /readyz, port: https, scheme: HTTPS}
      periodSeconds: 2
      timeoutSeconds: 5
      failureThreshold: 1800
    livenessProbe:
      httpGet: {path: /healthz, port: https, scheme: HTTPS}
      periodSeconds: 15
      timeoutSeconds: 10
      failureThreshold: 20
    readinessProbe:
      httpGet: {path: /healthz, port: https, scheme: HTTPS}
      periodSeconds: 5
      timeoutSeconds: 5
    resources: {{- toYaml .Values.gateway.resources | nindent 6 }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      - {name: keys, mountPath: /keys, readOnly: true}
      {{- if $mountsOidc }}
      - {name: oidc, mountPath: /oidc, readOnly: true}
      {{- end }}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- if and $mountsOidc $oidc.serviceAccounts }}
  - name: oidc
    projected:
      sources:
        - serviceAccountToken: {path: token, expirationSeconds: 3600}
        - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
  {{- else if $mountsOidc }}
  - {name: oidc, secret: {secretName: {{ quote $oidc.caSecret }}, items: [{key: ca.crt, path: ca.crt}]}}
  {{- end }}
  {{- include "warpsmith.keys" (list . "operator.key" "tokens" "tls.crt" "tls.key") | nindent 2 }}
{{- end }}
