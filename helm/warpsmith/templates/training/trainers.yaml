{{- if and (include "warpsmith.trains" .) (gt (int .Values.training.nodes) 1) }}
{{- $name := include "warpsmith.name" . }}
{{- $who := list . "trainer" }}
{{- $pod := include "warpsmith.podSettings" (list . (include "warpsmith.withCache" (list . "") | fromJson) (include "warpsmith.withGang" . | fromJson) .Values.learner.pod) | fromJson }}
# The learner binds the ranks' rendezvous to this name, so it must resolve to the pod's own IPv4 address.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-rendezvous
  labels: {{- include "warpsmith.labels" (list . "learner") | nindent 4 }}
spec:
  clusterIP: None
  ipFamilies: [IPv4]
  publishNotReadyAddresses: true
  selector: {{- include "warpsmith.selector" (list . "learner") | nindent 4 }}
  ports:
    - {name: weights, port: 7412, targetPort: weights}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-trainer
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  clusterIP: None
  ipFamilies: [IPv4]
  publishNotReadyAddresses: true
  selector: {{- include "warpsmith.selector" $who | nindent 4 }}
  ports:
    - {name: agent, port: 7413, targetPort: agent}
---
# The learner's pod runs the first ranks. Each of these pods runs as many more, which the learner starts through the agent.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-trainer
  labels: {{- include "warpsmith.labels" $who | nindent 4 }}
spec:
  serviceName: {{ $name }}-trainer
  replicas: {{ sub .Values.training.nodes 1 }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "warpsmith.selector" $who | nindent 6 }}
  template:
    metadata: {{- include "warpsmith.podMetadata" (append $who $pod) | nindent 6 }}
    spec: {{- include "warpsmith.podSpec" (list . $pod (include "warpsmith.selector" $who | fromYaml) (include "warpsmith.trainerSpec" .)) | nindent 6 }}
  {{- include "warpsmith.cacheTemplate" $who }}
{{- end }}

{{- define "warpsmith.trainerSpec" }}
{{- include "warpsmith.chown" (list . "engine" .Values.learner.resources "cache") }}
containers:
  - name: trainer
    {{- include "warpsmith.container" (list . "engine") | nindent 4 }}
    args: [python3, -m, warpsmith_engine.train.agent, --token-file, /keys/trainer-token, listen, 0.0.0.0]
    ports:
      - {name: agent, containerPort: 7413}
    readinessProbe:
      tcpSocket: {port: agent}
      periodSeconds: 5
    resources: {{- toYaml .Values.learner.resources | nindent 6 }}
    volumeMounts:
      - {name: tmp, mountPath: /tmp}
      - {name: keys, mountPath: /keys, readOnly: true}
volumes:
  - {name: tmp, emptyDir: {}}
  {{- include "warpsmith.keys" (list . "trainer-token") | nindent 2 }}
{{- end }}
