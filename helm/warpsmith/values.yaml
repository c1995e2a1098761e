# The values of the chart. docs/deploy.md explains the workloads.
image:
  # The registry that holds the images from images/build, such as registry.example.com/team.
  registry: ""
  # The image tag. Empty means the chart's appVersion.
  tag: ""
  # Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
  # Names of pull Secrets for the registry.
  pullSecrets: []

log:
  # text (key=value) or json. Lines about a job carry its `trace_id`.
  format: text
  # debug, info, warn or error.
  level: info

# Settings for every pod. Each component's `pod` takes the same fields and adds to these:
#   - any field of a pod's spec, such as tolerations, resourceClaims, serviceAccountName, schedulerName or securityContext
#   - the pod's labels and annotations
#   - env and volumeMounts of its main container; with a proxy among them, the chart adds its own servers to no_proxy
# Maps are merged into the chart's, and null removes a field. An entry of `containers` or `initContainers` is merged
# into the chart's container of that name, or else added. Lists of volumes, variables, tolerations and claims are joined.
podDefaults: {}

# Listens on IPv6. Set it in a cluster whose pods have no IPv4 address.
ipv6: false

# S3-compatible storage for checkpoints, backups and the episodes that retention deletes.
objectStore:
  # s3://BUCKET/PREFIX. Empty means none.
  url: ""
  # The server's URL. Empty means Amazon S3.
  endpoint: ""
  region: ""
  # `virtual` names the bucket in the host, as CoreWeave and Alibaba Cloud require. Empty means `path` with an endpoint.
  addressingStyle: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Empty means the pod's own identity,
  # for which the network policies open the ports 80 and 443.
  credentialsSecret: ""
  # A Secret with the `ca.crt` that signed the server's certificate. It replaces the system's certificate authorities in the
  # coordinator and the learner, so append those if the learner downloads a model.
  caSecret: ""
  # The interval of the store's backups. 0 means none.
  backupSeconds: 21600

keys:
  # A Secret with the files of `warpsmith keys create`, plus `tokens`, `metrics-token` (a reader's), `tls.crt`, `tls.key` and `redis-password`. If empty, a Job creates one.
  # `training` also needs `model-key`, `model-admin-key` and `trainer-token`, each a random string.
  existingSecret: ""
  # That Job adds the tokens NAME-reader and NAME-submitter for each tenant here, and binds them to it. A new installation's
  # token `submitter` is bound to the tenant `default`. Removing a name here revokes its two tokens. To revoke any other
  # token, delete its line from the Secret.
  tenants: []
  # The pod of that Job; see `podDefaults`.
  pod: {}

redis:
  # tcp:HOST:PORT, tls:HOST:PORT or sentinel:NAME@HOST:PORT,HOST:PORT (sentinels: for TLS). If empty, the chart starts a
  # Redis without persistence.
  address: ""
  # The port of the servers that Sentinels name, for the NetworkPolicies.
  primaryPort: 6379
  # The ACL user, if Redis has users.
  user: ""
  # A Secret with the `password` of the server at `address`.
  passwordSecret: ""
  # A Secret with the `ca.crt` for a tls: server. Empty means the system's certificate authorities.
  caSecret: ""
  # The bundled Redis uses TLS, except with `keys.existingSecret`. Set this once that Secret has a self-signed `redis.crt` for its Service, and `redis.key`.
  tls: false
  # The bundled Redis' maxmemory. Keep it below the memory limit. Runs wait for the learner when Redis is full.
  maxmemory: 1536mb
  # Resources of the bundled Redis.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}
  # See `podDefaults`.
  pod: {}

# Changes the owner of the volumes as root, for storage that ignores fsGroup. The symptom is `open /data/lock: Permission denied`.
# It is needed for one installation or upgrade, and requires a `baseline` namespace.
chownVolumes: false

coordinator:
  # A second coordinator stands by. It needs `database`. Add it to an installed release only after the first is ready with that database.
  replicas: 1
  database:
    # postgresql://USER@HOST/DATABASE. Empty means SQLite on the volume. README.md describes how to move an existing store.
    address: ""
    # A Secret with the `password`.
    passwordSecret: ""
    # A Secret with the `ca.crt` that must have signed the server's certificate.
    caSecret: ""
    # It replaces `keepStorePercent`: above this size in MB, the steps of the oldest episodes are deleted. 0 keeps everything.
    keepMb: 0
  # Extra flags; see `warpsmith-coordinator --help`.
  args: []
  # When the store exceeds this share of its volume, the steps of the oldest episodes move to `objectStore`. Without one, they
  # are deleted. 0 keeps everything, and the coordinator takes no new work while the volume is full. auto means 70 with
  # `objectStore`, and otherwise 0.
  keepStorePercent: auto
  storage:
    # The size of the volume, which bounds the history of steps. docs/operations.md gives the bytes per model call, and
    # docs/deploy.md describes how to grow the volume. Empty means the installed StatefulSet's size, or else 20Gi, and 1Gi with
    # `database`. `helm template` cannot read the installed size, so set it here before you change `database`.
    size: ""
    # Empty means the cluster's default storage class.
    className: ""
    # Retain or Delete the volume on `helm uninstall`. A reinstall resumes from a retained volume, with new keys.
    whenDeleted: Retain
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 4Gi}
  # See `podDefaults`.
  pod: {}

learner:
  # Extra flags; see `warpsmith-learner --help`.
  args: []
  storage:
    # The size of the volume; docs/deploy.md describes how to grow it. `warpsmith run FILE --dry-run` prints what a
    # language model's checkpoints need, which can be hundreds of GB.
    size: 20Gi
    # Empty means the cluster's default storage class.
    className: ""
    # Retain or Delete the volume on `helm uninstall`. A reinstall resumes from a retained volume, with new keys.
    whenDeleted: Retain
  resources:
    requests: {cpu: "1", memory: 1Gi}
    limits: {memory: 8Gi}
  # See `podDefaults`.
  pod: {}

gateway:
  # The gateway is stateless, so any number works.
  replicas: 1
  # How long a terminating gateway may finish its open requests. It closes a longer wait or event stream after that.
  drainSeconds: 80
  # Extra flags; see `warpsmith-gateway --help`.
  args: []
  service:
    # ClusterIP, NodePort or LoadBalancer.
    type: ClusterIP
    annotations: {}
  # Further host names or IP addresses for the certificate that the keys' Job creates. README.md describes how to renew it.
  certificateNames: []
  # Single sign-on; see docs/security.md.
  oidc:
    # The issuer's URL, as its tokens name it. Empty means none.
    issuer: ""
    audience: ""
    # Each rule is "ROLE CLAIM=VALUE [tenant=NAME]". The keys' Job makes them the `oidc` lines of the token file. With
    # `keys.existingSecret`, write those lines yourself.
    rules: []
    # A Secret with the issuer's `ca.crt`. Empty means the system's certificate authorities.
    caSecret: ""
    # Reads the keys from this cluster's API, for its service accounts' tokens.
    serviceAccounts: false
  ingress:
    # The external host name. Empty means no Ingress. The backend uses HTTPS, which most controllers need as an annotation.
    host: ""
    # The gateway serves everything below this path, so the Ingress needs no rewrite.
    path: /
    # The Ingress class.
    className: ""
    annotations: {}
    # A Secret with the certificate for `host`.
    tlsSecret: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 4Gi}  # Each import of a KernelBench problem loads PyTorch.
  # See `podDefaults`.
  pod: {}

# Worker pools by name. Each can override `workerDefaults`, and null removes a pool.
workerPools:
  host: {}

workerDefaults:
  # The number of pods. Each pod uses the devices in its resource limits.
  replicas: 1
  # KEDA autoscaling instead of `replicas`. {min: 1, max: 8, jobs: 16} starts one worker per 16 queued or leased jobs.
  # It follows `warpsmith_demand_jobs`, which is per device kind, so pools of different GPU models both grow when work needs
  # only one. Keep `min: 1` until you have seen KEDA scale from zero.
  autoscale: {}
  # The Kueue LocalQueue that admits the pods.
  queue: ""
  # cuda, host (kernels run on the CPU) or auto, which means cuda if `resources` has a GPU.
  device: host
  # The pool's own image, with its tag. Empty means the chart's worker image.
  image: ""
  # Appended to the tag of the chart's image. Empty means -cuda, the tag of `images/build --gpu`, for a pool with GPUs.
  tagSuffix: ""
  # Lets the workers sandbox coding agents; see `agentSandbox`. Without a `modelsSecret`, their model list has the
  # entries mini-swe-agent and codex.
  agents: false
  # The torch.compile baselines that a worker builds at once.
  baselineBuilders: 1
  # A ReadWriteMany claim that keeps those baselines for replaced pods and shares them within the pool. Workers load its
  # files as libraries, so let no other pod write to it. If empty, each pod builds its own.
  baselinesClaim: ""
  # Extra flags; see `warpsmith-worker --help`.
  args: []
  # How long a terminating worker may finish its work before other workers take over. The pod's grace period is 15 s longer,
  # and a rollout replaces a quarter of a pool's pods at a time.
  drainSeconds: 120
  # The disruption budget, as a number or a percentage. A node drain stalls if the node holds more of the pool's pods
  # than this and their replacements find no free GPU. An evicted worker loses no result.
  maxUnavailable: 100%
  # Locks GPU clocks during measurements. It needs `clockd.enabled` and mounts a host directory.
  lockClocks: false
  # A Secret with `models.toml` (docs/models.md) and the API key files that it names as /models/NAME.
  modelsSecret: ""
  # Extra pod labels.
  labels: {}
  # For GPUs, add {nvidia.com/gpu: 1} to the limits.
  resources:
    requests: {cpu: "2", memory: auto}
    limits: {memory: auto}
  # `memory: auto` requests 2Gi and limits a pod to 8Gi, plus these amounts for each GPU. An entry of `resources.claims`
  # counts as one GPU. With GPUs, the limit also grows by 2.125Gi for each requested CPU beyond two per GPU, which gives it a
  # compiler, and by 4Gi for each baseline builder after the first. If you set the limit yourself, the request stays at 2Gi.
  memoryPerGpu: {requestGi: 6, limitGi: 16}
  # Ephemeral space for logs (/work/log, which also lists missing sandbox layers), weights, the compile cache, prepared tasks
  # and the pod's own baselines. They survive a container's restart, but not the pod's replacement.
  scratchSize: 10Gi
  # See `podDefaults`. A GPU pool without a runtimeClassName gets clockd's; "" prevents that.
  pod: {}

# These apply to the pools with `agents: true`, whose workers create user namespaces. They get no capability.
agentSandbox:
  # Runs a DaemonSet that copies files/agents-seccomp.json to each node. It mounts a host directory as root, so its
  # namespace must allow privileged pods.
  installProfile: true
  # The kubelet's --root-dir.
  kubeletRoot: /var/lib/kubelet
  # If you install that file yourself, name it as {type: Localhost, localhostProfile: PATH}. Empty means the DaemonSet's.
  seccompProfile: {}
  # A runtime's default AppArmor profile denies the sandbox's mounts. On nodes without AppArmor, set null. Before
  # Kubernetes 1.30, annotate the pool's pods instead.
  appArmorProfile: {type: Unconfined}
  # The DaemonSet's pods; see `podDefaults`. They also get the tolerations of these pools.
  pod: {}

# Language-model training; see docs/deploy.md.
training:
  # Runs the learner from the image warpsmith-engine, starts model servers, and gives the model to all worker pools.
  # A pool with a `modelsSecret` keeps its other models.
  enabled: false
  # The name that run files give as `policy.model`.
  model: policy
  # A model on the Hugging Face hub, or the absolute path of a folder, such as /cache/my-model.
  # Pods with separate caches may download different revisions of a hub model.
  base: ""
  # Any further keys of the model list, such as {micro_batch_tokens: 16384}. The chart itself sets the addresses, the API
  # keys, the ranks and the devices, and gives the servers their `chat_template`. Workers mount the shared cache read-only if
  # a setting names a path in it. A change restarts the learner and the workers, and the runs continue.
  settings: {}
  # Chat templates by file name, as with --set-file 'training.files.chat\.jinja=PATH'. `settings.chat_template` names one.
  files: {}
  # Entries of Python reward functions (docs/rewards.md), such as {short: {function: "mine.py:short"}}. A change restarts
  # the learner and the workers.
  rewardFunctions: {}
  # The sources of their files by name, such as {mine.py: "..."}. A change reaches the running learner within a minute or two.
  rewardFiles: {}
  # The number of pods that run ranks, including the learner's. All of them take `learner.resources` and `learner.pod`.
  # An agent in each further pod starts its ranks, without ssh or an API token. Runs wait until all of these pods run.
  nodes: 1
  # Ranks per pod. The chart refuses more than the GPU limit of `learner.resources`.
  ranks: 1
  # The least that the planned run needs, as `warpsmith run FILE --dry-run --helm-values` writes it. The chart refuses values
  # with fewer `ranks` in all or `serverGpus`, a memory limit below `learnerMemoryGi`, and volumes below `learnerGi`,
  # `coordinatorGi`, `scratchGi` or `cacheGi`.
  needs: {}
  # Gang scheduling starts all of these pods or none, so that a partial job holds no GPUs.
  gang:
    # kueue, volcano, or empty for none. Kueue needs its integration `pod`.
    scheduler: ""
    # Kueue's LocalQueue, or Volcano's queue.
    queue: ""
  # The ranks' device: cuda, cpu or auto, which means cuda if `learner.resources` has a GPU.
  device: auto
  # A Secret with the `token` for a gated model.
  hubTokenSecret: ""
  # Egress rules that let ranks and servers download `base`. They do not apply if `base` is a folder.
  hubEgress: [{ports: [{port: 443}]}]
  # The volume at /cache, which keeps downloaded models across restarts.
  cache:
    # A ReadWriteMany claim that all pods share. If empty, each pod gets its own volume, which `helm uninstall` deletes.
    # Choose when you enable training, because a StatefulSet's claim templates are immutable.
    existingClaim: ""
    size: 100Gi
    # Empty means the cluster's default storage class.
    className: ""
  servers:
    # embedded, vllm or sglang. The embedded server checks `model-key`, and vllm does so on routes under /v1.
    # sglang checks `model-key`, and `model-admin-key` for weight updates.
    kind: embedded
    # The server's image. It is required for vllm and sglang.
    image: ""
    # Each replica is a server with its puller. Workers follow a change, also by `kubectl scale`, and nothing restarts.
    replicas: 1
    # Prepares vllm or sglang for runs with `tuning: full` instead of `tuning: lora`.
    fullWeights: false
    # The largest `lora_rank` that vllm or sglang accepts. For vllm, it is rounded up to a rank that vLLM supports.
    maxLoraRank: 64
    # The largest `context_tokens` that vllm or sglang accepts. 0 means the model's own.
    contextTokens: 0
    # Extra flags of the server, such as --tensor-parallel-size=2 or a tool parser. vllm samples from eight adapters at once
    # unless you add a larger --max-loras.
    args: []
    # Ephemeral space for pulled weights. Full training needs room for three copies of the model.
    scratchSize: 50Gi
    # For GPUs, add nvidia.com/gpu to the limits. The embedded server then never uses the CPU.
    resources:
      requests: {cpu: "2", memory: 4Gi}
    # See `podDefaults`.
    pod: {}

clockd:
  # Runs the clock-locking daemon. Its namespace must allow privileged pods.
  enabled: false
  # See `podDefaults`. Select the GPU nodes, and set runtimeClassName if GPU access requires it. clockd also gets the
  # tolerations of the GPU pools.
  pod: {}

test:
  # The pod of `helm test`; see `podDefaults`.
  pod: {}

networkPolicy:
  # Creates one NetworkPolicy per component. If false, every pod can reach all ports, and only keys protect them.
  # Keep it enabled for training, because the ranks' tensors and some of vllm's routes take no key. The policies let the learner and the
  # trainers reach each other on all ports, since torch.distributed picks its ports at run time.
  enabled: true
  # NetworkPolicy peers that serve DNS.
  dns:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
  # Further NetworkPolicy peers that may connect to the coordinator, with a key.
  clients: []
  # Further egress rules for the coordinator and the learner. The chart opens the ports in the addresses of Redis, the database
  # and the object store. Add the pods' port, as in [{ports: [{port: 8333}]}], if a Service maps it to another and the chart
  # cannot look that Service up: in another namespace, created after the chart, or under `helm template`.
  storageEgress: []
  # Further egress rules for the gateway, such as for an issuer behind such a Service.
  gatewayEgress: []
  # Further egress rules for workers, such as for a language model server. Without any, workers reach only DNS, the
  # coordinator, the learner, and the chart's model servers and pullers.
  workerEgress: []

metrics:
  # NetworkPolicy peers that may read metrics. They must include Prometheus' namespace.
  readers:
    - namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [monitoring, keda]}]}
  # Creates a PodMonitor and alert rules if the Prometheus operator is installed.
  monitor: true
  # Labels of the PodMonitor and the rules. By default, kube-prometheus-stack selects only objects whose `release` is
  # the name of its own Helm release.
  labels: {release: kube-prometheus-stack}
  # Creates Grafana dashboards, as ConfigMaps with the label `grafana_dashboard`.
  dashboards: false
