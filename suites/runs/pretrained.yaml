# yaml-language-server: $schema=../../schema/run.schema.json
# SmolLM2-135M-Instruct learns the format of a kernel, and then RL tunes its block size
# (docs/training.md#a-pretrained-model). It needs this cluster:
#   warpsmith up --models suites/pretrained/models.toml
run: pretrained
suites: [../pretrained/train.yaml]
policy: {kind: trained_llm, model: smol, max_tokens: 140, context_tokens: 2048}
algorithm: {turns: 1, checkpoint_steps: 2}
budget: {evaluations: 128}
seed: 1
stages:
  # Each of 12 expressions appears once with each power of two up to 1,024 as its block size, so
  # this stage teaches no preference.
  - stage: format
    demonstrations: ../pretrained/format.jsonl
    algorithm: {objective: supervised, batch_episodes: 2, learning_rate: 2e-3, lr_decay: linear, lr_decay_steps: 66}
    budget: {evaluations: 132}
  # The interval exceeds the stage's 8 steps, so only its first and its final weights are validated.
  - stage: rl
    algorithm: {group: 8, batch_episodes: 16, minibatches: 4, staleness: 0, learning_rate: 1e-4, max_replaced_groups: 0}
    validation: {suites: [../pretrained/held_out.yaml], every_steps: 100, samples: 8}
