# The run file of the tutorial's steps 4 and 5.
run: tutorial
suites: [tasks.yaml]
policy: {kind: trained_llm, model: smol, max_tokens: 120, context_tokens: 2048}
algorithm: {turns: 1}
seed: 1
stages:
  # Each of 20 expressions has three demonstrations, and one of the three has __restrict__.
  - stage: format
    demonstrations: demonstrations.jsonl
    algorithm:
      objective: supervised
      batch_episodes: 4
      minibatches: 4
      learning_rate: 2e-3
      lr_decay: linear
      lr_decay_steps: 15
      checkpoint_steps: 3
    budget: {evaluations: 60}
  # This learning rate suits only a few steps. In a fourth, 7 of the 16 kernels are wrong.
  - stage: rl
    algorithm: {reward_function: mine, group: 8, batch_episodes: 16, staleness: 0, learning_rate: 2e-4}
    budget: {evaluations: 48}
