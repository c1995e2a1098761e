# yaml-language-server: $schema=../../schema/run.schema.json
# Samples the tiny language model without training it. Set start_run to evaluate a run's final weights.
run: tiny_frozen
suites: [suites/tiny/train.yaml]
policy: {kind: trained_llm, model: tiny, start_run: 0, max_tokens: 128, context_tokens: 2048, lora_rank: 8, lora_alpha: 16}
algorithm: {turns: 2, episode_reward: best, group: 4, batch_episodes: 64, learning_rate: 0}
reward: hybrid
budget: {evaluations: 128}
device: auto
seed: 101
