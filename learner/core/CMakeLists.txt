set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(learner_core
  SRCS advantages.cc batch_report.cc batches.cc custom_rewards.cc entropic.cc gae.cc group_order.cc group_signals.cc held_out.cc imitation.cc learning_rate.cc ppo.cc relay_chain.cc shared_rewards.cc step_rollouts.cc steps_fetch.cc task_pack_fetch.cc task_place.cc token_samples.cc turn_uses.cc unsaved_steps.cc validation_gate.cc watermark.cc
  DEPS model base fmt::fmt)
warpsmith_test(learner_core_test
  SRCS advantages_test.cc batches_test.cc entropic_test.cc gae_test.cc group_order_test.cc group_signals_test.cc held_out_test.cc imitation_test.cc learning_rate_test.cc ppo_test.cc relay_chain_test.cc steps_fetch_test.cc task_pack_fetch_test.cc task_place_test.cc token_samples_test.cc
       shared_rewards_test.cc step_rollouts_test.cc unsaved_steps_test.cc validation_gate_test.cc
  DEPS learner_core)
