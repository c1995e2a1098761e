set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(learner_torch TORCH
  SRCS trainer.cc
  DEPS learner_core policy_torch safetensors policy_grammar policy_core runtime model base)
warpsmith_test(trainer_test TORCH
  SRCS trainer_test.cc
  DEPS learner_torch policy_torch shipped_tasks
  TIMEOUT 300)
