# `tests/k8s/chart_test.py --write` makes the table in README.md of these comments.
image:
  # where the images are that images/build makes, as registry.example.com/team
  registry: ""
  # their tag; empty: the chart's appVersion
  tag: ""
  # Always, IfNotPresent or Never
  pullPolicy: IfNotPresent
  # names of Secrets for that registry
  pullSecrets: []

log:
  # text (key=value) or json; lines about a job have its `trace_id`
  format: text
  # debug, info, warn or error
  level: info

keys:
  # a Secret with what `warpsmith keys create` writes, and `tokens`, `metrics-token` (a reader's), `tls.crt`, `tls.key`, `redis-password`; empty: a Job makes one, once
  existingSecret: ""

redis:
  # tcp:HOST:PORT or tls:HOST:PORT; empty: one is started here, without a disk, since what Redis loses is published again
  address: ""
  # whose password it is, where Redis has users
  user: ""
  # a Secret with the `password` of the server at `address`
  passwordSecret: ""
  # a Secret with the `ca.crt` of who vouches for a tls: server; empty: the system's authorities
  caSecret: ""
  # of the one that is started here: with so much it is full, and runs wait for their learner; below its limit of memory
  maxmemory: 1536mb
  # of the one that is started here
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}

# for storage that ignores fsGroup, as folders of the host do: root gives the two volumes to our user first. Needed once, and not `restricted`
chownVolumes: false

coordinator:
  # more flags, as `warpsmith-coordinator --help` tells them
  args: []
  storage:
    # of the volume
    size: 20Gi
    # empty: the cluster's default class
    className: ""
    # whether the volume stays after `helm uninstall`: Retain or Delete
    whenDeleted: Retain
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 4Gi}
  # where its pod may run: nodeSelector, tolerations, affinity, topologySpreadConstraints, priorityClassName, runtimeClassName
  pod: {}

learner:
  # more flags, as `warpsmith-learner --help` tells them
  args: []
  storage:
    # of the volume
    size: 20Gi
    # as for the coordinator
    className: ""
    # as for the coordinator
    whenDeleted: Retain
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 8Gi}
  # as for the coordinator
  pod: {}

gateway:
  # any number: it keeps nothing
  replicas: 1
  # more flags, as `warpsmith-gateway --help` tells them
  args: []
  ingress:
    # the name under which it is reached from outside; empty: no Ingress. It speaks HTTPS: tell your controller by an annotation
    host: ""
    # the controller's
    className: ""
    annotations: {}
    # a Secret with the certificate of `host`
    tlsSecret: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  pod: {}

# pools of workers by name; each may change what `workerDefaults` says
workerPools:
  host: {}

workerDefaults:
  # pods, each with the devices of its limits
  replicas: 1
  # instead of `replicas`, with KEDA: {min: 1, max: 8, jobs: 16} for a worker for each 16 jobs that wait or are held
  autoscale: {}
  # the LocalQueue of Kueue that admits its pods
  queue: ""
  # cuda, host (kernels really run, on CPUs) or auto
  device: host
  # more flags, as `warpsmith-worker --help` tells them
  args: []
  # how long a worker that is to end may finish what it began; then others go on with it
  drainSeconds: 120
  # lock the clocks of GPUs while measuring; needs `clockd.enabled`, and mounts a folder of the host
  lockClocks: false
  # a Secret with the `models.toml` of docs/language-models.md, and the keys that it names as /models/NAME
  modelsSecret: ""
  # more labels of the pods
  labels: {}
  # for GPUs add to the limits: {nvidia.com/gpu: 1}
  resources:
    requests: {cpu: "2", memory: 2Gi}
    limits: {memory: 8Gi}
  # of logs, weights and what was compiled; gone with the pod
  scratchSize: 10Gi
  pod: {}

clockd:
  # lets workers lock the clocks of GPUs; the only privileged pod, so its namespace must allow that
  enabled: false
  # choose the nodes that have GPUs; where that gives access to them, name a runtimeClassName
  pod: {}

networkPolicy:
  # one for each component; false: whoever is in the cluster reaches all ports, which keys guard
  enabled: true
  # who answers names
  dns:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
  # who else may speak with the coordinator, with a key: peers of a NetworkPolicy
  clients: []
  # whom workers may reach besides coordinator and learner, as the server of a language model: egress rules of a NetworkPolicy
  workerEgress: []

metrics:
  # who may read them: peers of a NetworkPolicy
  readers:
    - namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [monitoring, keda]}]}
  # a PodMonitor and alerts, where the cluster has the Prometheus operator
  monitor: true
  # ConfigMaps with the label `grafana_dashboard`
  dashboards: false
