{{- if and (include "warpsmith.trains" .) .Values.networkPolicy.enabled }}
{{- $name := include "warpsmith.name" . }}
{{- $dns := dict "to" .Values.networkPolicy.dns "ports" (list (dict "port" 53 "protocol" "UDP") (dict "port" 53 "protocol" "TCP")) }}
{{- $hub := hasPrefix "/" .Values.training.base | ternary list .Values.training.hubEgress }}
{{- $trainers := gt (int .Values.training.nodes) 1 }}
# Policies are additive, so these extend the learner's and the workers' own.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-worker-training
  labels: {{- include "warpsmith.labels" (list . "worker") | nindent 4 }}
spec:
  {{ include "warpsmith.peer" (list . "worker") }}
  policyTypes: [Egress]
  egress:
    - ports: [{port: model}, {port: puller}]
      to:
        - {{ include "warpsmith.peer" (list . "server") }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-server
  labels: {{- include "warpsmith.labels" (list . "server") | nindent 4 }}
spec:
  {{ include "warpsmith.peer" (list . "server") }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: model}, {port: puller}]
      from:
        - {{ include "warpsmith.peer" (list . "worker") }}
    - ports: [{port: relay}]
      from:
        - {{ include "warpsmith.peer" (list . "server") }}
    - ports: [{port: puller}]  # It forwards the server's metrics, and its other routes need the model's key.
      from: {{- toYaml .Values.metrics.readers | nindent 8 }}
  egress:
    - {{- toYaml $dns | nindent 6 }}
    - ports: [{port: relay}]
      to:
        - {{ include "warpsmith.peer" (list . "server") }}
    - ports: [{port: weights}]
      to:
        - {{ include "warpsmith.peer" (list . "learner") }}
    {{- include "warpsmith.append" (list $hub 4) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-learner-training
  labels: {{- include "warpsmith.labels" (list . "learner") | nindent 4 }}
spec:
  {{ include "warpsmith.peer" (list . "learner") }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: weights}]
      from:
        - {{ include "warpsmith.peer" (list . "server") }}
    {{- if $trainers }}
    - from:
        - {{ include "warpsmith.peer" (list . "trainer") }}
    {{- end }}
  egress:
    - {{- toYaml $dns | nindent 6 }}
    {{- if $trainers }}
    - to:
        - {{ include "warpsmith.peer" (list . "trainer") }}
    {{- end }}
    {{- include "warpsmith.append" (list $hub 4) }}
{{- if $trainers }}
---
# torch.distributed picks its ports at run time and has no authentication, so ranks admit each other and no other pod.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-trainer
  labels: {{- include "warpsmith.labels" (list . "trainer") | nindent 4 }}
spec:
  {{ include "warpsmith.peer" (list . "trainer") }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - {{ include "warpsmith.peer" (list . "learner") }}
        - {{ include "warpsmith.peer" (list . "trainer") }}
  egress:
    - {{- toYaml $dns | nindent 6 }}
    - to:
        - {{ include "warpsmith.peer" (list . "learner") }}
        - {{ include "warpsmith.peer" (list . "trainer") }}
    {{- include "warpsmith.append" (list $hub 4) }}
{{- end }}
{{- end }}
