# yaml-language-server: $schema=../../schema/run.schema.json
# Multi-turn RL of the tiny language model, after `warpsmith tiny-model` (docs/llm-training.md).
run: tiny
suites: [suites/tiny/train.yaml]
policy: {kind: trained_llm, model: tiny, max_tokens: 128, context_tokens: 2048, lora_rank: 8, lora_alpha: 16}
algorithm: {turns: 2, group: 8, batch_episodes: 16, staleness: 1, learning_rate: 3e-3}
reward: hybrid
budget: {evaluations: 768}
device: auto
seed: 1
