# Values for suites/runs/qwen3_8b.yaml on 32 GPUs of 80 GB: 8 train, 16 sample and 8 evaluate.
# The split and the sizes are estimates, and have not run on GPUs. Pin the server's image.
training:
  enabled: true
  model: qwen3-8b
  base: Qwen/Qwen3-8B
  ranks: 8
  device: cuda
  servers:
    kind: vllm
    image: vllm/vllm-openai:latest
    replicas: 16
    resources: {requests: {cpu: "4", memory: 32Gi}, limits: {nvidia.com/gpu: 1}}
learner:
  storage: {size: 200Gi}
  resources: {requests: {cpu: "32", memory: 384Gi}, limits: {nvidia.com/gpu: 8, memory: 768Gi}}
coordinator:
  storage: {size: 200Gi}
workerPools:
  host: null
  gpu:
    replicas: 8
    device: cuda
    resources: {requests: {cpu: "12"}, limits: {nvidia.com/gpu: 1}}
podDefaults:
  tolerations: [{key: nvidia.com/gpu, operator: Exists}]
