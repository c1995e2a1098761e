{{- $name := include "warpsmith.name" . }}
{{- $who := list . "gateway" }}
{{- $pod := include "warpsmith.podSettings" (list . .Values.gateway.pod) | fromJson }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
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
  unhealthyPodEvictionPolicy: AlwaysAllow  # A gateway is not ready while the coordinator moves to another node.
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
  ingressClassName: {{ . }}
  {{- end }}
  rules:
    - host: {{ .host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ $name }}-gateway, port: {name: https}}}
  {{- with .tlsSecret }}
  tls:
    - {hosts: [{{ $.Values.gateway.ingress.host }}], secretName: {{ . }}}
  {{- end }}
{{- end }}
{{- end }}

{{- define "warpsmith.gatewaySpec" }}
{{- $name := include "warpsmith.name" . }}
containers:
  - name: gateway
    {{- include "warpsmith.container" (list . "gateway") | nindent 4 }}
    args:
      - warpsmith-gateway
      - --listen=0.0.0.0:7480
      - --tokens=/keys/tokens
      - --certificate=/keys/tls.crt
      - --certificate-key=/keys/tls.key
      {{- with .Values.gateway.args }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    env:  # for `kubectl exec ... -- warpsmith`, too
      {{- include "warpsmith.log" $ | nindent 6 }}
      - {name: WARPSMITH_COORDINATOR, value: "tcp://{{ $name }}-coordinator:7411"}
      - {name: WARPSMITH_KEYS, value: /keys/operator.key}
    ports:
      - {name: https, containerPort: 7480}
    livenessProbe:
      httpGet: {path: /healthz, port: https, scheme: HTTPS}
      periodSeconds: 15
      timeoutSeconds: 10
      failureThreshold: 20
    readinessProbe:
      httpGet: {path: /readyz, port: https, scheme: HTTPS}
      periodSeconds: 5
      timeoutSeconds: 5
    resources: {{- toYaml .Values.gateway.resources | nindent 6 }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      - {name: keys, mountPath: /keys, readOnly: true}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- include "warpsmith.keys" (list . "operator.key" "tokens" "tls.crt" "tls.key") | nindent 2 }}
{{- end }}
