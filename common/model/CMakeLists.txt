warpsmith_library(model
  SRCS advice.cc agent_steps.cc baselines.cc claim.cc client_requests.cc device_filter.cc device_kind.cc discards.cc dtype.cc earlier_release.cc edit_parser.cc edits.cc episode_reward.cc outcome.cc plan.cc plausible.cc
       policy_kind.cc profile_text.cc protocol.cc reply.cc reply_time.cc resized_cases.cc reward.cc reward_formula.cc run.cc run_check.cc run_history.cc same_kernel.cc token_context.cc trained_episodes.cc trajectory.cc
       transferred_files.cc triton_source.cc unsupported.cc validation.cc worker_parts.cc
  DEPS base records fmt::fmt)
warpsmith_test(model_test PARSES SRCS advice_test.cc device_kind_test.cc discards_test.cc edits_test.cc plausible_test.cc profile_text_test.cc reply_test.cc resized_cases_test.cc reward_formula_test.cc reward_test.cc
  run_check_test.cc run_history_test.cc same_kernel_test.cc scores_test.cc token_context_test.cc trained_episodes_test.cc trajectory_test.cc transferred_files_test.cc validation_estimates_test.cc
  validation_test.cc worker_parts_test.cc DEPS model scores)
warpsmith_library(scores SRCS score_rows.cc scores.cc validation_estimates.cc DEPS base records)
