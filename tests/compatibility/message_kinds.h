// Every kind of message in the schemas, for the test that reads golden records and for the program
// that writes them.
#pragma once

#include <cstddef>

#include "schema/child.capnp.h"
#include "schema/child.h"
#include "schema/client.capnp.h"
#include "schema/client.h"
#include "schema/clockd.capnp.h"
#include "schema/clockd.h"
#include "schema/coordinator.capnp.h"
#include "schema/coordinator.h"
#include "schema/learner.capnp.h"
#include "schema/outcome.capnp.h"
#include "schema/run.capnp.h"
#include "schema/trajectory.capnp.h"

namespace warpsmith {

// The size of the header that precedes the Cap'n Proto words of an encoded message.
constexpr size_t kHeaderBytes = 8;

// Maps a message to its Cap'n Proto struct and its name.
template <typename Message>
struct Kind;
#define KIND(Message)                              \
  template <>                                      \
  struct Kind<Message> {                           \
    using Struct = wire::Message;                  \
    static constexpr const char* kName = #Message; \
  };
KIND(Evaluation)
KIND(Step)
KIND(Trajectory)
KIND(RunSpec)
KIND(TaskPackContent)
KIND(JobBody)
KIND(Board)
KIND(ScoreSummary)
KIND(CheckpointDurable)
KIND(WeightsRequest)
KIND(WeightsReply)
KIND(CompileRequest)
KIND(CompileReply)
KIND(ToOracle)
KIND(FromOracle)
KIND(ToRunner)
KIND(FromRunner)
KIND(ToPolicy)
KIND(FromPolicy)
KIND(ToClockd)
KIND(FromClockd)
KIND(ToCoordinator)
KIND(FromCoordinator)
#undef KIND

// Instantiates a variadic template with all kinds.
template <template <typename...> class List>
using AllKinds = List<Evaluation, Step, Trajectory, RunSpec, TaskPackContent, JobBody, Board,
                      ScoreSummary, CheckpointDurable, WeightsRequest, WeightsReply, CompileRequest,
                      CompileReply, ToOracle, FromOracle, ToRunner, FromRunner, ToPolicy,
                      FromPolicy, ToClockd, FromClockd, ToCoordinator, FromCoordinator>;

}  // namespace warpsmith
