{{/* These templates connect pods to the coordinators, the database and the object store. Each takes $. */}}

{{- define "warpsmith.anyAddress" -}}
{{- if and .Values.ipv6 (include "warpsmith.trains" .) (gt (int .Values.training.nodes) 1) }}
{{- fail "training.nodes must be 1 with ipv6, because ranks on several nodes need IPv4" }}
{{- end -}}
{{ .Values.ipv6 | default false | ternary "[::]" "0.0.0.0" }}
{{- end }}

{{/* Returns the names of the coordinators' Services, separated by spaces. With a standby, each pod has its own. */}}
{{- define "warpsmith.coordinatorServices" -}}
{{- $name := printf "%s-coordinator" (include "warpsmith.name" .) }}
{{- $replicas := int (.Values.coordinator.replicas | default 1) }}
{{- if eq $replicas 1 }}
{{- $name }}
{{- else if (.Values.coordinator.database).address }}
{{- range $index := until $replicas }}{{ if $index }} {{ end }}{{ $name }}-{{ $index }}{{ end }}
{{- else }}
{{- fail "coordinator.replicas above 1 needs coordinator.database.address" }}
{{- end }}
{{- end }}

{{- define "warpsmith.coordinators" -}}
{{- range $index, $service := include "warpsmith.coordinatorServices" . | splitList " " }}
{{- if $index }},{{ end }}tcp://{{ $service }}:7411
{{- end }}
{{- end }}

{{/* Returns the egress rules for the hosts of a URL, or of a list of HOST:PORT, given (list $ url defaultPort). */}}
{{- define "warpsmith.to-url" }}
{{- range regexReplaceAll "^[a-z]+://([^/@]*@)?([^/?]*).*$" (index . 1) "${2}" | splitList "," }}
{{- $port := regexFind ":[0-9]+$" . | trimPrefix ":" | default (last $) }}
- ports: [{port: {{ $port }}}]
{{- include "warpsmith.to-service" (list (first $) (regexReplaceAll ":[0-9]+$" . "") $port) }}
{{- end }}
{{- end }}

{{- define "warpsmith.objectStore" -}}
{{- with .Values.objectStore }}
{{- if .url }}
- {name: WARPSMITH_OBJECT_STORE, value: {{ quote .url }}}
{{- with .endpoint }}
- {name: AWS_ENDPOINT_URL, value: {{ quote . }}}
{{- end }}
{{- with .region }}
- {name: AWS_DEFAULT_REGION, value: {{ quote . }}}
{{- end }}
{{- with .addressingStyle }}
- {name: AWS_S3_ADDRESSING_STYLE, value: {{ quote . }}}
{{- end }}
{{- if and .credentialsSecret (or .endpoint .region) }}
{{- /* Without a region, every transfer would first wait for the instance metadata service, which the policies block. */}}
- {name: AWS_EC2_METADATA_DISABLED, value: "true"}
{{- end }}
{{- if .caSecret }}
- {name: SSL_CERT_FILE, value: /object-store/ca.crt}
{{- end }}
{{- with $secret := .credentialsSecret }}
{{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
- {name: {{ . }}, valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}}}}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "warpsmith.to-objects" }}
{{- with .Values.objectStore }}
{{- if .url }}
{{- $endpoint := .endpoint | default "https://s3" }}
{{- include "warpsmith.to-url" (list $ $endpoint (hasPrefix "http:" $endpoint | ternary 80 443)) }}
{{- if not .credentialsSecret }}
{{- /* STS answers on port 443. EKS Pod Identity and an instance's role answer on port 80. */}}
- ports: [{port: 80}, {port: 443}]
{{- end }}
{{- end }}
{{- end }}
{{- end }}
