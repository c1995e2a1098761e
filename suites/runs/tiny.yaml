# yaml-language-server: $schema=../../schema/run.schema.json
# Multi-turn RL of the tiny language model, after `warpsmith tiny-model` (docs/training.md#training-from-random-weights).
run: tiny
suites: [suites/tiny/train.yaml]
policy:
  kind: trained_llm
  model: tiny
  max_tokens: 128
  context_tokens: 2048
  lora_rank: 8
  lora_alpha: 16
  # One broken kernel has ten times the gradient of a whole batch of correct ones. Unclipped, it
  # inflates Adam's second moment and slows the learning of schedules.
  max_grad_norm: 0.02
algorithm: {turns: 2, episode_reward: best, group: 4, batch_episodes: 16, staleness: 1, learning_rate: 6e-4}
reward: hybrid
budget: {evaluations: 768}
device: auto
seed: 1
