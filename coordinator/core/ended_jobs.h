// One page of the evaluation jobs that clients submitted and that have ended. Pure.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/client.h"

namespace warpsmith {

// A store offers all such jobs in any order, and then reads the page.
class EndedJobs {
 public:
  static constexpr size_t kMaxJobs = 50;
  // A page ends early at this many candidates, because each result must be decoded.
  static constexpr int64_t kMaxCandidates = 4096;

  explicit EndedJobs(ListJobs request);

  // `key` is the job's submission key.
  void Offer(JobId job, std::string_view key);

  // `read` answers a GetJob. A damaged job is listed with the error as its problem.
  [[nodiscard]] Result<JobList> Read(
      const std::function<Result<ClientReply>(const GetJob&)>& read) const;

 private:
  ListJobs request_;
  // It maps the newest matching jobs to their scores' names, and holds one more than a page.
  std::map<JobId, std::string, std::greater<>> newest_;
};

}  // namespace warpsmith
