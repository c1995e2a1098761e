// What a compiler child says is evidence: this checks it. Pure functions.
#pragma once

#include <string>

#include "schema/child.h"

namespace warpsmith {

// What must not even be handed to a compiler; empty: admitted.
std::string RefuseText(std::string_view text);

// Why `reply` cannot be the answer to `request`; empty: it holds. A child that was taken over by
// the text it compiled can say anything: sizes, names and kinds are held to what was asked and to
// the contract's limits, and only outcomes that a compiler may give are let through.
std::string CheckReply(const CompileRequest& request, const CompileReply& reply);

// A candidate that every sound compiler takes, with what candidates use: the headers, shared
// memory, a barrier.
extern const char* const kControlCandidate;
// This control candidate also needs the toolchain for host code.
extern const char* const kControlLauncher;
// This one needs only Triton's compiler.
TritonKernel ControlTritonKernel();

// Whom a compilation's failure speaks of. kMachine: nothing in it points at the author's text, so
// it could as well be a full disk, a limit, or a compiler that lacks a part.
enum class Blame { kNobody, kText, kMachine };
Blame WhomItBlames(const Outcome& outcome);

// `text` cut to `limit` bytes with a mark.
std::string CutLog(std::string text, size_t limit);

}  // namespace warpsmith
