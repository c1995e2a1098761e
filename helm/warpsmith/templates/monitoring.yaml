{{- $name := include "warpsmith.name" . }}
{{- $labels := include "warpsmith.labels" (list . "metrics") }}
{{- $selected := dig "labels" (dict "release" "kube-prometheus-stack") .Values.metrics }}
{{- $monitorLabels := fromYaml $labels }}
{{- range $key, $value := $selected }}
{{- if and $value (not (hasKey $monitorLabels $key)) }}
{{- $_ := set $monitorLabels $key $value }}
{{- end }}
{{- end }}
{{- if and .Values.metrics.monitor (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1") }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $monitorLabels | nindent 4 }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: {{ .Chart.Name }}, app.kubernetes.io/instance: {{ quote .Release.Name }}}
  podTargetLabels: [pool]
  podMetricsEndpoints:
    - port: metrics
    {{- if include "warpsmith.trains" . }}
    - port: puller  # It forwards the metrics of its model server.
      relabelings: [{action: replace, targetLabel: container, replacement: warpsmith-server}]
    {{- end }}
    - port: https  # the gateway
      scheme: https
      tlsConfig: {insecureSkipVerify: true}
      authorization: {credentials: {name: {{ include "warpsmith.secret" . | quote }}, key: metrics-token}}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $monitorLabels | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.metrics.dashboards }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboards
  labels: {{- $labels | nindent 4 }}
    grafana_dashboard: "1"
data: {{- (.Files.Glob "files/dashboards/*.json").AsConfig | nindent 2 }}
{{- end }}
