# yaml-language-server: $schema=../../schema/run.schema.json
# The RL run of `tools/quickstart --full` (docs/training.md#training-from-random-weights). It needs these two commands first:
#   warpsmith synthesize --count 1250 --families elementwise,reduction --out tasks
#   warpsmith tiny-model tasks/train-01.yaml tiny
run: transfer
# Rare kinds of task have a full share of this suite. Its 60 tasks recur, so most kernels are compiled only once.
suites: [tiny/balanced.yaml]
# The interval exceeds the run's 80 steps, so only the first and the final weights are validated.
validation: {suites: [tasks/test-01.yaml], every_steps: 100, samples: 2, baselines: [compile]}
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
algorithm:
  turns: 1
  group: 4
  batch_episodes: 16
  staleness: 1
  learning_rate: 1e-3
  lr_decay: linear
  lr_decay_steps: 80
  min_lr_ratio: 0.2
  max_replaced_groups: 0  # The decay needs a fixed number of steps.
  checkpoint_steps: 10
reward: hybrid
budget: {evaluations: 1280}
device: auto
seed: 1
