warpsmith_library(model
  SRCS candidates/candidate.cc candidates/edit_parser.cc candidates/edits.cc candidates/file_sections.cc candidates/lexer.cc candidates/renamed_copy.cc candidates/reply.cc candidates/same_kernel.cc candidates/text_search.cc
       devices/device_filter.cc devices/device_kind.cc devices/worker_parts.cc
       episodes/agent_steps.cc episodes/reply_time.cc episodes/token_context.cc episodes/trajectory.cc
       messages/client_requests.cc messages/earlier_release.cc messages/protocol.cc messages/transferred_files.cc
       outcomes/advice.cc outcomes/baselines.cc outcomes/outcome.cc outcomes/plausible.cc outcomes/profile_text.cc outcomes/resized_cases.cc outcomes/unsupported.cc
       rewards/episode_reward.cc rewards/reward.cc rewards/reward_formula.cc
       runs/checkpoint_disk.cc runs/claim.cc runs/discards.cc runs/kept_steps.cc runs/policy_kind.cc runs/run.cc runs/run_check.cc runs/run_history.cc runs/set_aside.cc runs/trained_episodes.cc runs/validation.cc
       tasks/plan.cc
       tensors/dtype.cc
  DEPS base records fmt::fmt)
warpsmith_test(model_test PARSES SRCS candidates/candidate_test.cc candidates/edits_test.cc candidates/file_sections_test.cc candidates/reply_test.cc candidates/same_kernel_test.cc candidates/text_search_test.cc
       devices/device_kind_test.cc devices/worker_parts_test.cc
       episodes/token_context_test.cc episodes/trajectory_test.cc
       messages/transferred_files_test.cc
       outcomes/advice_test.cc outcomes/plausible_test.cc outcomes/profile_text_test.cc outcomes/resized_cases_test.cc
       rewards/reward_formula_test.cc rewards/reward_test.cc
       runs/checkpoint_disk_test.cc runs/discards_test.cc runs/run_check_test.cc runs/run_history_test.cc runs/set_aside_test.cc runs/trained_episodes_test.cc runs/validation_test.cc
       scores/paired_timing_test.cc scores/scores_test.cc scores/validation_estimates_test.cc
  DEPS model scores)
warpsmith_library(scores SRCS scores/paired_timing.cc scores/score_rows.cc scores/scores.cc scores/validation_estimates.cc
  DEPS base model records)
