# The Helm values of the tutorial's step 5. They take the place of models.toml.
training:
  enabled: true
  model: smol
  base: HuggingFaceTB/SmolLM2-135M-Instruct
  settings: {prompts: /prompts, micro_batch_tokens: 320}
  rewardFunctions: {mine: {function: "reward.py:reward"}}
  cache: {size: 2Gi}
podDefaults:
  volumes: [{name: prompts, configMap: {name: prompts}}]
  volumeMounts: [{name: prompts, mountPath: /prompts}]
