set(WARPSMITH_OPTIMIZATION -Og)

warpsmith_library(evaluator_core
  SRCS compiled.cc evaluation_sequence.cc fair_verdict.cc own_widths.cc precision_note.cc
  DEPS judgement recording source suite json runtime model base)
warpsmith_test(evaluator_core_test SRCS evaluation_sequence_test.cc fair_verdict_test.cc own_widths_test.cc precision_note_test.cc DEPS evaluator_core)
