# yaml-language-server: $schema=../../schema/run.schema.json
# The quickstart's RL run (docs/training.md#training-from-random-weights). It needs these two commands first:
#   warpsmith synthesize --count 1250 --families elementwise,reduction --out tasks
#   warpsmith tiny-model tasks/train-01.yaml tiny
run: transfer
suites: [tasks/train-01.yaml]
# The interval exceeds the run's 24 steps, so only the first and the final weights are validated.
validation: {suites: [tasks/test-01.yaml, tasks/pairs-01.yaml], every_steps: 100, samples: 2}
policy:
  kind: trained_llm
  model: tiny
  max_tokens: 128
  context_tokens: 2048
  lora_rank: 8
  lora_alpha: 16
  # One broken kernel has a larger gradient than a whole batch of correct ones. Unclipped, it
  # inflates Adam's second moment and slows the learning of schedules.
  max_grad_norm: 0.02
# The supervised model already improves on a second turn, so one turn gives RL more signal per
# evaluation. A higher learning rate finds faster schedules, but breaks some kernels.
algorithm: {turns: 1, group: 8, batch_episodes: 32, staleness: 1, learning_rate: 7e-4}
reward: hybrid
budget: {evaluations: 768}
device: auto
seed: 1
