#include "common/client/paging.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

namespace warpsmith {
namespace {

constexpr uint32_t kBestRowsPerPage = 1024;
constexpr uint64_t kEvaluationsPerPage = 100'000;

}  // namespace

Result<BestTable> FetchBestTable(Client& client, RunId run, Duration timeout) {
  BestTable table{.run = run};
  RETURN_IF_ERROR(ForEachBestPage(client, {.run = run}, timeout, [&](BestTable page) {
    std::ranges::move(page.rows, std::back_inserter(table.rows));
  }));
  return table;
}

Status ForEachBestPage(Client& client, GetBest request, Duration timeout,
                       const std::function<void(BestTable)>& take) {
  request.count = kBestRowsPerPage;
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(BestTable page, client.Ask<BestTable>(request, timeout));
    more = page.more && !page.rows.empty();
    if (more) request.after = page.rows.back().task;
    take(std::move(page));
  }
  return {};
}

Result<History> FetchHistory(Client& client, RunId run, Duration timeout) {
  GetHistory ask{.run = run, .count = kEvaluationsPerPage};
  ASSIGN_OR_RETURN(History history, client.Ask<History>(ask, timeout));
  while (history.evaluations.size() == ask.first + ask.count) {
    ask.first += ask.count;
    ASSIGN_OR_RETURN(History page, client.Ask<History>(ask, timeout));
    std::ranges::move(page.evaluations, std::back_inserter(history.evaluations));
  }
  return history;
}

Result<ValidationSamples> FetchValidationSamples(Client& client, RunId run, uint32_t round,
                                                 const TaskId& task, Duration timeout) {
  GetValidationSamples ask{.run = run, .round = round, .task = task};
  ASSIGN_OR_RETURN(ValidationSamples all, client.Ask<ValidationSamples>(ask, timeout));
  while (all.more) {
    ask.first = all.samples.size();
    ASSIGN_OR_RETURN(ValidationSamples page, client.Ask<ValidationSamples>(ask, timeout));
    all.more = page.more && !page.samples.empty();
    std::ranges::move(page.samples, std::back_inserter(all.samples));
  }
  return all;
}

}  // namespace warpsmith
