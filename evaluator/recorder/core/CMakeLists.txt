set(WARPSMITH_OPTIMIZATION -O1)

warpsmith_library(recording
  SRCS address_map.cc call_plans.cc memory_uses.cc model_calls.cc model_outputs.cc record_request.cc recorded_operator.cc recording_format.cc
       resolve_recording.cc setup_steps.cc stream_hazards.cc stream_order.cc temp_layout.cc triton_launches.cc tunings.cc weight_inputs.cc
  DEPS json suite model base fmt::fmt)
warpsmith_test(recording_test PARSES SRCS call_plans_test.cc recording_test.cc stream_hazards_test.cc triton_launches_test.cc DEPS recording)
