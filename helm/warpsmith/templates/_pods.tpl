{{/*
`helm upgrade --reuse-values` replaces this chart's defaults with those of the installed release. A template must
therefore accept that a value is missing if release 0.2.0 did not have it.
*/}}

{{/*
Merges two sets of a pod's or a container's fields, given (list earlier later), and returns them as JSON. Maps are merged,
and the later value of a scalar wins. The lists named here are joined, and a later entry replaces one with the same key.
Containers with the same name are merged instead. Any other list is replaced.
*/}}
{{- define "warpsmith.merge" -}}
{{- $earlier := first . }}
{{- $later := last . }}
{{- $merged := mergeOverwrite (deepCopy $earlier) (deepCopy $later) }}
{{- $keys := dict "env" "name" "volumes" "name" "volumeMounts" "mountPath" "tolerations" "" "topologySpreadConstraints" "topologyKey"
  "imagePullSecrets" "name" "resourceClaims" "name" "containers" "name" "initContainers" "name" }}
{{- range $list, $key := $keys }}
{{- if get $earlier $list }}
{{- $added := get $later $list | default list }}
{{- $joined := list }}
{{- range $entry := get $earlier $list }}
{{- range $other := $added }}
{{- if or (eq (toJson $other) (toJson $entry)) (and $key (eq (get $other $key) (get $entry $key))) }}
{{- $entry = hasSuffix "ontainers" $list | ternary (include "warpsmith.merge" (list $entry $other) | fromJson) $other }}
{{- $added = without $added $other }}
{{- end }}
{{- end }}
{{- $joined = append $joined $entry }}
{{- end }}
{{- $_ := set $merged $list (concat $joined $added) }}
{{- end }}
{{- end }}
{{- toJson $merged }}
{{- end }}

{{/* Returns `podDefaults` merged with further settings of the same form as JSON, given (list $ settings...). */}}
{{- define "warpsmith.podSettings" -}}
{{- $pod := (first .).Values.podDefaults | default dict }}
{{- range $later := rest . | compact }}
{{- $pod = include "warpsmith.merge" (list $pod $later) | fromJson }}
{{- end }}
{{- toJson $pod }}
{{- end }}

{{/*
Renders a pod's spec, given (list $ podSettings selector specAsYaml). The settings win over the spec. Their `env` and
`volumeMounts` go to the first container, and a spread constraint without a selector gets the pod's.
*/}}
{{- define "warpsmith.podSpec" -}}
{{- $root := first . }}
{{- $pod := index . 1 }}
{{- $selector := index . 2 }}
{{- $own := last . | fromYaml }}
{{- with $own.Error }}{{ fail . }}{{ end }}
{{- $spec := include "warpsmith.merge" (list (include "warpsmith.commonSpec" $root | fromYaml) $own) | fromJson }}
{{- $main := set (pick $pod "env" "volumeMounts") "name" (first $spec.containers).name }}
{{- $spec = include "warpsmith.merge" (list $spec (dict "containers" (list $main))) | fromJson }}
{{- $spec = include "warpsmith.merge" (list $spec (omit $pod "labels" "annotations" "env" "volumeMounts")) | fromJson }}
{{- range $spec.containers }}{{ include "warpsmith.bypassProxy" (list $root .) }}{{ end }}
{{- range $spec.topologySpreadConstraints }}
{{- $_ := set . "labelSelector" (.labelSelector | default (dict "matchLabels" $selector)) }}
{{- end }}
{{- /* An empty value removes a field. False and 0 are values. */}}
{{- range $fields := list $spec ($spec.securityContext | default dict) }}
{{- range $field, $value := $fields }}
{{- if not (or $value (kindIs "bool" $value) (kindIs "float64" $value)) }}
{{- $_ := unset $fields $field }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $spec }}
{{- end }}

{{/*
Adds the release's HTTP servers to the no_proxy of a container that has a proxy, given (list $ container). A proxy cannot
reach them, and would see the model's key. A list that is `*` or comes from another object stays as it is.
*/}}
{{- define "warpsmith.bypassProxy" -}}
{{- $container := last . }}
{{- $hasProxy := false }}
{{- $isFixed := false }}
{{- $hosts := list }}
{{- $others := list }}
{{- range $container.env }}
{{- $hasProxy = or $hasProxy (regexMatch "^(http|https|all)_proxy$" (lower .name)) }}
{{- if eq (lower .name) "no_proxy" }}
{{- $isFixed = or $isFixed (hasKey . "valueFrom") (eq (toString .value) "*") }}
{{- $hosts = concat $hosts (.value | default "" | nospace | splitList ",") }}
{{- else }}
{{- $others = append $others . }}
{{- end }}
{{- end }}
{{- if and $hasProxy (not $isFixed) }}
{{- $name := include "warpsmith.name" (first .) }}
{{- $own := list "localhost" "127.0.0.1" (printf ".%s-server" $name) (printf "%s-replicas" $name) (printf "%s-gateway" $name) "kubernetes.default.svc" "kubernetes.default.svc.cluster.local" }}
{{- $list := concat $hosts $own | compact | uniq | join "," }}
{{- $_ := set $container "env" (concat $others (list (dict "name" "no_proxy" "value" $list) (dict "name" "NO_PROXY" "value" $list))) }}
{{- end }}
{{- end }}

{{- define "warpsmith.commonSpec" }}
automountServiceAccountToken: false
enableServiceLinks: false  # WARPSMITH_... are settings
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets:
  {{- range .Values.image.pullSecrets }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}

{{/* Renders a pod's labels and annotations, given (list $ component podSettings). The chart's labels win. */}}
{{- define "warpsmith.podMetadata" -}}
{{- $pod := last . -}}
labels: {{- merge (include "warpsmith.labels" . | fromYaml) ($pod.labels | default dict) | toYaml | nindent 2 }}
{{- with $pod.annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Appends entries to a YAML list, given (list entries indentation). */}}
{{- define "warpsmith.append" -}}
{{- if first . }}
{{- toYaml (first .) | nindent (last .) }}
{{- end }}
{{- end }}

{{/*
Returns the worker pools with `workerDefaults` applied as JSON, given $. A null pool is left out: Helm removes a null
value at installation, but keeps it during an upgrade that reuses values.
*/}}
{{- define "warpsmith.pools" -}}
{{- $pools := dict }}
{{- range $name, $settings := .Values.workerPools }}
{{- if not (kindIs "invalid" $settings) }}
{{- $_ := set $pools $name (mergeOverwrite (deepCopy $.Values.workerDefaults) (deepCopy $settings)) }}
{{- end }}
{{- end }}
{{- toJson $pools }}
{{- end }}

{{/* Returns the number of NVIDIA GPUs that a container's `resources` ask of the device plugin. */}}
{{- define "warpsmith.gpus" -}}
{{- $gpus := 0 }}
{{- range $resource, $count := (. | default dict).limits }}
{{- if regexMatch "^nvidia\\.com/(gpu|mig-)" $resource }}{{ $gpus = add $gpus (int $count) }}{{ end }}
{{- end }}
{{- $gpus }}
{{- end }}

{{/*
Returns a program's device, given (list device resources). It replaces `auto` by `cuda` in a container with GPUs, so that
the program fails if it cannot reach them.
*/}}
{{- define "warpsmith.device" -}}
{{- and (eq (first .) "auto") (ne (include "warpsmith.gpus" (last .)) "0") | ternary "cuda" (first .) }}
{{- end }}
