# yaml-language-server: $schema=../../schema/run.schema.json
# All five stages of the recipe (docs/training.md#stages), sized for the tiny model in ./tiny.
run: recipe
suites: [suites/tiny/train.yaml]
policy:
  kind: trained_llm
  model: tiny
  max_tokens: 128
  context_tokens: 2048
  lora_rank: 8
  lora_alpha: 16
  max_grad_norm: 0.02
algorithm: {turns: 2, episode_reward: best, group: 4, batch_episodes: 16, learning_rate: 6e-4, critic_learning_rate: 3e-3}
budget: {evaluations: 256}
stages:
  - stage: supervised
    demonstrations: tiny/demonstrations.jsonl
    algorithm: {objective: supervised}
  - stage: single_turn
    algorithm: {turns: 1}
  - stage: rejection
    algorithm: {objective: rejection, min_reward: 0.75}
  - stage: value
    algorithm: {objective: value, epochs: 4}
  - stage: ppo
    algorithm: {objective: ppo, kl: 0.001}
