# yaml-language-server: $schema=../../schema/run.schema.json
# The grammar policy learns to write kernels for the starter suite.
run: grammar
suites: [suites/starter.yaml]
policy: {kind: grammar}
algorithm: {advantage: trloo, turns: 2, episode_reward: best, group: 4, batch_episodes: 16, staleness: 2}
reward: hybrid
budget: {evaluations: 320}
device: auto
seed: 1
