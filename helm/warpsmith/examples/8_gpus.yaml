# Values for suites/runs/qwen3_8b.yaml on 8 GPUs of 80 GB: 2 train, 4 sample and 2 evaluate.
# The split and the sizes are estimates, and have not run on GPUs. Pin the server's image.
training:
  enabled: true
  model: qwen3-8b
  base: Qwen/Qwen3-8B
  ranks: 2
  device: cuda
  servers:
    kind: vllm
    image: vllm/vllm-openai:latest
    replicas: 4
    resources: {requests: {cpu: "4", memory: 32Gi}, limits: {nvidia.com/gpu: 1}}
learner:
  storage: {size: 200Gi}
  resources: {requests: {cpu: "8", memory: 96Gi}, limits: {nvidia.com/gpu: 2, memory: 192Gi}}
coordinator:
  storage: {size: 200Gi}
workerPools:
  host: null
  gpu:
    replicas: 2
    device: cuda
    resources: {requests: {cpu: "16"}, limits: {nvidia.com/gpu: 1}}
podDefaults:
  tolerations: [{key: nvidia.com/gpu, operator: Exists}]
