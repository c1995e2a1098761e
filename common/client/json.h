// Records as JSON, for scripts and for the report: the members of schema/ by their names
// (common/wire/json.h). Numbers that are not finite become null.
#pragma once

#include <map>
#include <string>

#include "common/client/report_rows.h"
#include "common/wire/json.h"
#include "schema/client.h"

namespace warpsmith {

// One line: the Evaluation, and "label", "describe" and "speedup", which follow from its outcome.
std::string EvaluationJson(const Evaluation& evaluation);

// The same with what was judged, as "judged": {"candidate", "task"}: enough to run it again
// (record.h reads it). The members of `beside` are added.
std::string EvaluationJson(const JudgedCandidate& judged, const Json& beside = Json::object());

// By the name of each formula; none for what is not rewarded.
std::map<std::string, double> RewardsOf(const Outcome& judged);

// Each evaluation with what follows from it, as above, and with its "rewards".
Json StepsJson(const StepsPage& page);

// Returns the job with each evaluation labelled as above.
Json JobJson(const JobStatus& status);

// All that a report shows of one run: the History, the rows as "best", a ScoreRow
// as "scores", and "episodes", a StepsJson each. The members of `beside` are added.
std::string RunJson(const History& history, ReportRows best, Json episodes = Json::array(),
                    const Json& beside = Json::object());

// `best --json`.
std::string BestJson(const BestTable& best);

// `status --json`.
std::string StatusJson(const RunStatus& status);
std::string StatusJson(const ClusterStatus& status);
std::string StatusJson(const JobStatus& status);

}  // namespace warpsmith
