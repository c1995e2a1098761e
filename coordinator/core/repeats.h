// The answers to the last calls that changed something. A client says a call again until it hears
// the answer; done twice, a cancel would end what came since, and a quota be filled anew.
// Submissions are not here: they have keys, which outlast a restart. Pure; not shared among
// threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <tuple>

#include "coordinator/core/event.h"

namespace warpsmith {

class Repeats {
 public:
  static constexpr size_t kMost = 1024;

  // Null: it is new, or changes nothing, or was refused.
  const ClientReply* Find(const ClientAsked& asked) const;
  void Remember(const ClientAsked& asked, const ClientReply& reply);

 private:
  using Key = std::tuple<uint64_t, size_t, ClientId>;  // the call's number and kind, and whose
  static Key KeyOf(const ClientAsked& asked);

  std::map<Key, ClientReply> replies_;
  std::deque<Key> order_;  // the oldest first
};

}  // namespace warpsmith
