# Values that follow 32_gpus.yaml for suites/runs/dr_kernel.yaml, whose header has the command.
training:
  model: qwen3-14b-base
  base: Qwen/Qwen3-14B-Base
  settings: {chat_template: chat.jinja}
  servers: {fullWeights: true, scratchSize: 200Gi}
learner:
  storage: {size: 2000Gi}  # A checkpoint takes 180 GB.
