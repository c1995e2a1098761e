warpsmith_library(learner_engine
  SRCS engine_process.cc engine_trainer.cc
  DEPS learner_shell model_list nlohmann_json::nlohmann_json)
add_dependencies(warpsmith_learner_engine warpsmith-loss)
