{{/* Returns "true" if language-model training is enabled, given $. Fails if its values are unusable. */}}
{{- define "warpsmith.trains" -}}
{{- with .Values.training }}
{{- if .enabled }}
{{- if not (and .model .nodes .ranks .device (.cache).size (.servers).kind (.servers).scratchSize) }}
{{- fail "the defaults of `training` are missing, because --reuse-values keeps those of the older chart: upgrade once with --reset-then-reuse-values" }}
{{- end }}
{{- if not .base }}
{{- fail "training.base must name a model on the Hugging Face hub, or a folder such as /cache/my-model" }}
{{- end }}
{{- if and (ne .servers.kind "embedded") (not .servers.image) }}
{{- fail (printf "training.servers.image must name an image of %s" .servers.kind) }}
{{- end -}}
true
{{- end }}
{{- end }}
{{- end }}

{{/*
Returns the `command`, the `args` and the `env` of vLLM or SGLang as JSON, given $.
files/server-flags.txt has the flags, and describes its format.
*/}}
{{- define "warpsmith.serverCommand" -}}
{{- $training := .Values.training }}
{{- $servers := $training.servers }}
{{- $conditions := list "always" ($servers.fullWeights | default false | ternary "full" "lora") }}
{{- /* The value `auto` chooses the Python front end if strict tool calling is off. */}}
{{- $pod := include "warpsmith.podSettings" (list . $servers.pod) | fromJson }}
{{- if not (has (dict "name" "VLLM_USE_RUST_FRONTEND" "value" "1") ($pod.env | default list)) }}
{{- $conditions = append $conditions "python" }}
{{- end }}
{{- $values := dict
  "base" $training.base "name" $training.model "port" 8000 "host" (.Values.ipv6 | default false | ternary "::" "0.0.0.0")
  "lora_rank" (int $servers.maxLoraRank) "context_tokens" (int $servers.contextTokens)
  "chat_template" (include "warpsmith.modelSettings" . | fromJson).chat_template
  "key" "$(MODEL_KEY)" "admin_key" "$(MODEL_ADMIN_KEY)" "weights_folder" "/weights" }}
{{- $program := list }}
{{- $args := list }}
{{- $env := list }}
{{- range .Files.Lines "files/server-flags.txt" }}
{{- if hasPrefix (print $servers.kind " ") . }}
{{- $condition := index (splitList " " .) 1 }}
{{- $words := slice (splitList " " .) 2 }}
{{- $applies := has $condition $conditions }}
{{- range regexFindAll "\\{[a-z_]+\\}" . -1 }}
{{- if not (get $values (trimAll "{}" .)) }}{{ $applies = false }}{{ end }}
{{- end }}
{{- if eq $condition "program" }}
{{- $program = $words }}
{{- else if eq $condition "ranks" }}
{{- range reverse $words }}
{{- if ge (atoi .) (int $servers.maxLoraRank) }}{{ $_ := set $values "lora_rank" . }}{{ end }}
{{- end }}
{{- else if $applies }}
{{- range $word := $words }}
{{- $name := regexFind "^[A-Z_]+=" $word }}
{{- with regexFind "\\{[a-z_]+\\}" $word }}{{ $word = replace . (get $values (trimAll "{}" .) | toString) $word }}{{ end }}
{{- if $name }}
{{- $env = append $env (dict "name" (trimSuffix "=" $name) "value" (trimPrefix $name $word)) }}
{{- else }}
{{- $args = append $args $word }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- dict "command" $program "args" $args "env" $env | toJson }}
{{- end }}

{{/* Returns `training.settings` as JSON, given $. Its chat template gets a path that is the same in every pod. */}}
{{- define "warpsmith.modelSettings" -}}
{{- $settings := .Values.training.settings | default dict | deepCopy }}
{{- with $name := $settings.chat_template }}
{{- if hasKey ($.Values.training.files | default dict) $name }}
{{- $_ := set $settings "chat_template" (print "/training/" $name) }}
{{- else if not (isAbs $name) }}
{{- fail (printf "training.settings.chat_template is %s, which is neither in training.files nor an absolute path" $name) }}
{{- end }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{/* Renders the model list of the learner and the workers, given $. */}}
{{- define "warpsmith.models" -}}
{{- $name := include "warpsmith.name" . }}
{{- $training := .Values.training }}
{{- $entry := dict "discover" true "url" (printf "http://%s-replicas:8000/v1" $name) "puller" (printf "http://%s-replicas:7412" $name) "model" $training.model "ranks" (int $training.ranks) "train_device" (include "warpsmith.device" (list $training.device .Values.learner.resources)) }}
{{- if gt (int $training.nodes) 1 }}
{{- $hosts := list }}
{{- range until (sub $training.nodes 1 | int) }}
{{- $hosts = append $hosts (printf "%s-trainer-%d.%s-trainer" $name . $name) }}
{{- end }}
{{- $_ := set $entry "train_hosts" $hosts }}
{{- $_ := set $entry "train_address" (printf "%s-rendezvous" $name) }}
{{- $_ := set $entry "remote_shell" "python3 -m warpsmith_engine.train.agent --token-file /keys/trainer-token connect" }}
{{- end }}
{{- dict $training.model (merge $entry (include "warpsmith.modelEntry" . | fromJson) (include "warpsmith.modelSettings" . | fromJson)) | merge (deepCopy ($training.rewardFunctions | default dict)) | toToml }}
{{- end }}

{{/* Renders a puller's model list, given $. It names only the server beside it. */}}
{{- define "warpsmith.pullerModels" -}}
{{- $entry := dict "url" "http://127.0.0.1:8000/v1" }}
{{- if eq .Values.training.servers.kind "sglang" }}
{{- $_ := set $entry "admin_key_file" "/keys/model-admin-key" }}
{{- end }}
{{- dict .Values.training.model (merge $entry (include "warpsmith.modelEntry" . | fromJson)) | toToml }}
{{- end }}

{{/* Renders `training.files` for a checksum, given $. Programs read them only when they start. */}}
{{- define "warpsmith.filesText" -}}
{{- with .Values.training.files }}{{ toJson . }}{{ end }}
{{- end }}

{{/* Returns the settings that both model lists share as JSON, given $. */}}
{{- define "warpsmith.modelEntry" -}}
{{- dict "base" .Values.training.base "dialect" .Values.training.servers.kind "key_file" "/keys/model-key" | toJson }}
{{- end }}

{{/*
The next templates return what training adds to a pod as JSON, in the form of `podDefaults`. This one adds the model
cache, given (list $ claim). An empty claim means that a StatefulSet's claim template provides the volume.
*/}}
{{- define "warpsmith.withCache" -}}
{{- $training := (first .).Values.training }}
{{- $env := list (dict "name" "HF_HOME" "value" "/cache/huggingface") }}
{{- with $training.hubTokenSecret }}
{{- $env = append $env (dict "name" "HF_TOKEN" "valueFrom" (dict "secretKeyRef" (dict "name" . "key" "token"))) }}
{{- end }}
{{- /* NCCL and the servers' workers need more than a container's default 64 MiB of shared memory. */}}
{{- $volumes := list (dict "name" "shm" "emptyDir" (dict "medium" "Memory")) }}
{{- with $training.cache.existingClaim | default (last .) }}
{{- $volumes = append $volumes (dict "name" "cache" "persistentVolumeClaim" (dict "claimName" .)) }}
{{- end }}
{{- $mounts := list (dict "name" "shm" "mountPath" "/dev/shm") (dict "name" "cache" "mountPath" "/cache") }}
{{- dict "env" $env "volumes" $volumes "volumeMounts" $mounts | toJson }}
{{- end }}

{{/* Adds the model list, given (list $ pathThatProgramsRead). The annotation restarts the pod when the list changes. */}}
{{- define "warpsmith.withModels" -}}
{{- $root := first . }}
{{- $volume := dict "name" "training" "configMap" (dict "name" (printf "%s-models" (include "warpsmith.name" $root))) }}
{{- dict
  "annotations" (dict "checksum/models" (print (include "warpsmith.models" $root) (include "warpsmith.filesText" $root) | sha256sum))
  "env" (list (dict "name" "WARPSMITH_MODELS" "value" (last .)))
  "volumes" (list $volume)
  "volumeMounts" (list (dict "name" "training" "mountPath" "/training" "readOnly" true)) | toJson }}
{{- end }}

{{/* Renders a StatefulSet's claim template for the model cache, given (list $ component). */}}
{{- define "warpsmith.cacheTemplate" -}}
{{- $cache := (first .).Values.training.cache }}
{{- if not $cache.existingClaim }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete, whenScaled: Retain}
  volumeClaimTemplates:
    - metadata:
        name: cache
        labels: {{- include "warpsmith.selector" . | nindent 10 }}
      spec: {{- include "warpsmith.claimSpec" $cache | nindent 8 }}
{{- end }}
{{- end }}

{{/* Adds the ranks' gang, given $. The learner's pod and the trainers' then start together or not at all. */}}
{{- define "warpsmith.withGang" -}}
{{- $gang := .Values.training.gang | default dict }}
{{- $group := printf "%s-ranks" (include "warpsmith.name" .) }}
{{- if eq ($gang.scheduler | default "") "kueue" }}
{{- $queue := required "training.gang.queue must name a LocalQueue of Kueue" $gang.queue }}
{{- dict
  "labels" (dict "kueue.x-k8s.io/queue-name" $queue "kueue.x-k8s.io/pod-group-name" $group)
  "annotations" (dict "kueue.x-k8s.io/pod-group-total-count" (.Values.training.nodes | int | toString) "kueue.x-k8s.io/pod-group-serving" "true") | toJson }}
{{- else if $gang.scheduler }}
{{- dict "schedulerName" "volcano" "annotations" (dict "scheduling.k8s.io/group-name" $group) | toJson }}
{{- else -}}
{}
{{- end }}
{{- end }}
