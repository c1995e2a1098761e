# Values that follow 32_gpus.yaml for suites/runs/cuda_agent.yaml, whose header has the command.
# The paper's model has no public weights. This one has the run's context length and calls tools.
training:
  model: agent
  base: Qwen/Qwen3-4B-Instruct-2507
  settings: {context_parallel: 4}
  servers:
    fullWeights: true
    args: [--enable-auto-tool-choice, --tool-call-parser=hermes, --max-model-len=131072]
learner:
  storage: {size: 1500Gi}  # A checkpoint takes 48 GB, and each of the four stages keeps its own.
coordinator:
  storage: {size: 1000Gi}
workerPools:
  gpu:
    agents: true
    memoryPerGpu: {requestGi: 64, limitGi: 128}
