#include "tools/warpsmith/terminal/show.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "common/base/result.h"
#include "common/model/candidates/source_locations.h"
#include "common/model/devices/device_kind.h"
#include "common/model/devices/worker_parts.h"
#include "common/model/episodes/trajectory.h"
#include "common/model/outcomes/advice.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/profile_text.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/sizes_note.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/runs/set_aside.h"
#include "common/model/tasks/protocol.h"
#include "common/model/tasks/task.h"
#include "tools/warpsmith/evaluation/explain.h"
#include "tools/warpsmith/evaluation/kernels.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/rollout_text.h"
#include "tools/warpsmith/terminal/sharing.h"
#include "tools/warpsmith/terminal/table.h"
#include "tools/warpsmith/terminal/throughput_text.h"
#include "tools/warpsmith/terminal/validation_text.h"

namespace warpsmith {
namespace {

std::string DimsText(const Dims& dims) {
  std::string text;
  for (const auto& [name, size] : dims)
    text += fmt::format("{}{}={}", text.empty() ? "" : " ", name, size);
  return text;
}

std::string ShowMeasurements(const Correct& correct) {
  Table table({"case", "", "baseline", ">baseline us", ">candidate us", ">speed-up", ">interval",
               "comparison", "validity", ">GB/s", ">of roofline"});
  const Case* above = nullptr;  // a case is named once, however many baselines it has
  for (const auto& m : correct.measurements) {
    const bool again = above != nullptr && *above == m.timed_case;
    above = &m.timed_case;
    table.Add({again ? "" : ToString(m.timed_case.role), again ? "" : DimsText(m.timed_case.dims),
               BaselineText(m), fmt::format("{:.2f}", m.baseline_us),
               fmt::format("{:.2f}", m.candidate_us), fmt::format("{:.3f}x", m.speedup),
               fmt::format("{:.3f}-{:.3f}", m.speedup_low, m.speedup_high), ToString(m.comparison),
               m.unsteady ? "unsteady" : ToString(m.validity),
               fmt::format("{:.1f}", 1e-3 * m.bytes / m.candidate_us),
               m.floor_us > 0 ? fmt::format("{:.0f} %", 100 * m.floor_us / m.candidate_us) : "-"});
  }
  return table.ToString() + OverBaselines(correct) + ShowFixedCharge(correct) + ShowEnergy(correct);
}

// What a time on a CPU does not say, beside a time that looks absurd for it.
std::string OfACpu(const Evaluation& evaluation, const Correct& timed) {
  const auto measured = MeasurementsAgainst(timed, "eager");
  const bool slower = std::any_of(measured.begin(), measured.end(),
                                  [](const Measurement& m) { return m.speedup < 1; });
  if (!slower || !TraitsOf(evaluation.device.kind).shares_host_cores) return "";
  return "A CPU runs the threads of a block sequentially, so a kernel with barriers, such as a "
         "shared-memory\nreduction, is far slower here than on a GPU.\n";
}

// Returns a line for each part and cause, because the workers of a pool lack the same parts.
std::string ShowMissingParts(const std::vector<WorkerStatus>& workers) {
  std::map<std::pair<std::string, std::string>, size_t> counts;
  for (const WorkerStatus& worker : workers)
    for (const MissingPart& missing : worker.lacks) ++counts[{missing.part, missing.why}];
  std::string text;
  for (const auto& [missing, count] : counts)
    text += fmt::format("{} of {} workers lack the part `{}`: {}\n", count, workers.size(),
                        missing.first, missing.second);
  return text;
}

// "grammar, run 3 (first), tenant vision".
std::string AuthorOf(const RankedKernel& kernel) {
  std::string author = "tenant " + kernel.tenant;
  if (kernel.evaluation.host_code == HostCode::kDirect) author += ", host code direct";
  if (kernel.run != RunId{})
    author = fmt::format("run {} ({}), {}", kernel.run.value(), kernel.run_name, author);
  const std::string& kind = kernel.policy.kind;
  const auto& settings = kernel.policy.settings;
  if (const auto model = settings.find("model"); model != settings.end())
    return kind + " " + model->second + ", " + author;
  return kind.empty() ? author : kind + ", " + author;
}

}  // namespace

std::string BaselineText(const Measurement& measurement) {
  if (measurement.precision == Precision::kPytorch) return measurement.baseline;
  return measurement.baseline + ", " + ToString(measurement.precision);
}

std::string OverBaselines(const Correct& correct) {
  std::vector<std::string> names;
  for (const Measurement& m : correct.measurements)
    if (std::ranges::find(names, m.baseline) == names.end()) names.push_back(m.baseline);
  std::string text;
  for (const std::string& name : names) {
    const double speedup = SpeedupOver(correct, name);
    text += fmt::format("{} {} {}", text.empty() ? "speed-up over" : ", over", name,
                        speedup > 0 ? fmt::format("{:.3f}x", speedup) : "not in every case");
  }
  if (const double compiled = SpeedupOver(correct, kCompileBaseline); compiled > 0)
    text += fmt::format(", over the faster of eager and compile {:.3f}x",
                        SpeedupOverFaster(correct.speedup, compiled));
  text = names.size() > 1 ? "\n" + text + "\n" : "";
  for (const MissingBaseline& missing : correct.missing)
    text += fmt::format("no speed-up over {}: {}\n", missing.baseline, missing.why);
  return text;
}

std::string ShowFixedCharge(const Correct& correct) {
  Table table({"candidate's time", ">kernel us", ">fixed charge us"});
  for (const Measurement& m : MeasurementsAgainst(correct, "eager"))
    if (m.fixed_us > 0)
      table.Add({CaseText(m.timed_case), fmt::format("{:.2f}", m.candidate_us - m.fixed_us),
                 fmt::format("{:.2f}", m.fixed_us)});
  return table.empty() ? "" : "\n" + table.ToString();
}

std::string ShowEnergy(const Correct& correct) {
  const auto millijoules = [](const std::optional<double>& joules) {
    return joules ? fmt::format("{:.3f}", 1e3 * *joules) : "-";
  };
  Table table({"energy per call", "baseline", ">baseline mJ", ">candidate mJ"});
  for (const Measurement& m : correct.measurements)
    if (m.candidate_joules)
      table.Add({CaseText(m.timed_case), BaselineText(m), millijoules(m.baseline_joules),
                 millijoules(m.candidate_joules)});
  return table.empty() ? "" : "\n" + table.ToString();
}

std::string DeviceName(const DeviceFacts& device) {
  return fmt::format("{} ({})", device.name.empty() ? "unnamed device" : device.name,
                     ToString(device.kind));
}

int EvaluationStatus(const Outcome& outcome) {
  if (IsCorrect(outcome)) return 0;
  const auto* infrastructure = std::get_if<Infrastructure>(&outcome);
  if (!infrastructure) return 1;
  switch (infrastructure->kind) {
    case InfrastructureKind::kUnsupported:
    case InfrastructureKind::kMissingPart:
    case InfrastructureKind::kDriver:
    case InfrastructureKind::kUnsupportedArchitecture: return ExitStatus(ErrorCode::kMissing);
    case InfrastructureKind::kRefusedSizes:
    case InfrastructureKind::kDisk:
    case InfrastructureKind::kOutOfMemory: return ExitStatus(ErrorCode::kExhausted);
    case InfrastructureKind::kBadTask: return ExitStatus(ErrorCode::kInvalidInput);
    case InfrastructureKind::kInternal: return ExitStatus(ErrorCode::kInternal);
    default: return ExitStatus(ErrorCode::kUnavailable);
  }
}

std::string WithFileName(std::string text, const std::string& file) {
  return file == "-" ? text : WithSourceName(std::move(text), Printable(file));
}

std::string LibraryText(const Evaluation& evaluation) {
  std::string text;
  for (const LibraryOp op : evaluation.ops)
    text += (text.empty() ? "library steps: " : ", ") + std::string(ToString(op));
  for (const std::string& name : evaluation.operators)
    text += (text.empty() ? "PyTorch operators: " : ", ") + name;
  if (evaluation.operator_time_share > 0)
    text += fmt::format(" ({:.0f} % of the time)", 100 * evaluation.operator_time_share);
  return text;
}

std::string ShowEvaluation(const JudgedCandidate& judged) {
  const Evaluation& evaluation = judged.evaluation;
  std::string text = fmt::format(
      "{}\ntask {}, device {}, depth {}{}{}\n", Describe(evaluation.outcome),
      evaluation.task.value(), DeviceName(evaluation.device), ToString(evaluation.depth),
      evaluation.host_code == HostCode::kDirect ? ", host code direct" : "",
      ProtocolClause(evaluation.protocol));
  if (evaluation.failed_on) text += "failed on: " + TrialText(*evaluation.failed_on) + "\n";
  text += ShowNotes(evaluation);
  const Outcome timed = WithTimingsAtAnySizes(evaluation.outcome);
  if (const auto* correct = std::get_if<Correct>(&timed); correct && !correct->measurements.empty())
    text += "\n" + ShowMeasurements(*correct) + OfACpu(evaluation, *correct);
  text += ShowKernels(judged);
  if (const std::string library = LibraryText(evaluation); !library.empty())
    text += "\n" + library + "\n";
  text += ShowProfile(evaluation);
  if (const std::string advice = SpeedAdvice(evaluation); !advice.empty())
    text += "\nspeed: " + advice + "\n";
  std::string stages;
  for (const auto& stage : evaluation.stages)
    stages +=
        fmt::format("{}{} {:.0f} ms", stages.empty() ? "" : ", ", ToString(stage.stage), stage.ms);
  if (!stages.empty()) text += "\nstages: " + stages + "\n";
  if (!evaluation.log.empty()) {
    text += "\n" + evaluation.log;
    if (!text.ends_with('\n')) text += "\n";
  }
  return Printable(std::move(text));
}

std::string ShowProfile(const Evaluation& evaluation) {
  return evaluation.profile ? "\n" + ProfileText(evaluation) : "";
}

std::string ShowCluster(const ClusterStatus& cluster, const std::map<RunId, Headline>& headlines) {
  std::string text = fmt::format("coordinator: epoch {}, learner {}, Redis {}\n", cluster.epoch,
                                 cluster.learner_alive ? "alive" : "down",
                                 cluster.redis_full    ? "full"
                                 : cluster.redis_alive ? "alive"
                                                       : "down");
  if (!cluster.problem.empty()) text += "problem: " + cluster.problem + "\n";
  for (const SafeguardWarning& warning : cluster.warnings)
    text += fmt::format("warning: {}{}{}\n  remedy: {}\n", warning.problem,
                        warning.cause.empty() ? "" : ": ", warning.cause, warning.remedy);
  text += fmt::format("jobs: {} submitted = {} queued + {} leased + {} finished + {} cancelled{}\n",
                      cluster.jobs_submitted, cluster.jobs_queued, cluster.jobs_leased,
                      cluster.jobs_finished, cluster.jobs_cancelled,
                      cluster.conservation_error == 0
                          ? ""
                          : fmt::format(" (off by {}: a bug)", cluster.conservation_error));
  Table runs({">run", "name", "policy", "device", "state", ">evaluations", ">correct", ">masked",
              "best speed-up", "best task", "version", "note"});
  for (const auto& r : cluster.runs) {
    std::string best = r.best_speedup > 0
                           ? fmt::format("{:.2f}x {}", r.best_speedup,
                                         r.best_is_confirmed ? "confirmed" : "screened")
                           : "-";
    TaskId task = r.best_task;
    if (const auto found = headlines.find(r.run); found != headlines.end()) {
      best = fmt::format("{:.2f}x confirmed", found->second.speedup);
      task = found->second.task;
    }
    std::string note = r.problem;
    for (const auto& [what, count] :
         {std::pair("cheats", r.cheats), std::pair("replies cut off", r.cut_off_replies),
          std::pair("prompts shortened", r.shortened_prompts),
          std::pair("replies too long to train", r.set_aside.empty() ? r.skipped_samples : 0)})
      if (count > 0) note += fmt::format("{}{}: {}", note.empty() ? "" : "; ", what, count);
    for (const std::string& more :
         {r.set_aside.empty() ? SkippedRowsText(r) : "set aside: " + ListSetAside(r.set_aside),
          ValidationNote(r), ActiveAlarmsText(r)})
      if (!more.empty()) note += (note.empty() ? "" : "; ") + more;
    runs.Add({std::to_string(r.run.value()), r.name, r.policy, r.device,
              r.paused ? "paused" : ToString(r.state),
              fmt::format("{}/{}{}", BudgetUseOf(r).done, BudgetUseOf(r).limit,
                          r.budget_steps > 0 ? " steps" : ""),
              std::to_string(r.correct_evaluations), std::to_string(r.infrastructure_evaluations),
              best, task.value(), ToString(r.version), note});
  }
  text += runs.empty() ? "\nno runs yet\n" : "\n" + runs.ToString();
  text += ThroughputOfRuns(cluster);
  Table lists({">job", "task", "state", ">judged", "note"});
  for (const auto& l : cluster.lists)
    lists.Add({std::to_string(l.job.value()), l.task.value(), l.state,
               fmt::format("{}/{}", l.judged, l.candidates), l.problem});
  if (!lists.empty()) text += "\n" + lists.ToString();
  if (cluster.lists_left_out > 0)
    text += fmt::format("and {} more evaluation jobs\n", cluster.lists_left_out);
  Table workers({"worker", "state", "devices", ">jobs", ">results", ">lost", ">silent"});
  for (const auto& w : cluster.workers) {
    std::string devices;
    for (const auto& device : w.devices)
      devices += (devices.empty() ? "" : ", ") + DeviceName(device);
    const std::string state = w.state == "torpid" ? "unresponsive" : w.state;
    workers.Add({w.place.empty() ? w.name : w.place, w.cordons.empty() ? state : "cordoned",
                 devices, std::to_string(w.jobs_leased), std::to_string(w.results),
                 std::to_string(w.failures), fmt::format("{:.1f} s", w.silent_s)});
  }
  text += workers.empty() ? "\nno workers\n" : "\n" + workers.ToString();
  for (const auto& w : cluster.lost_workers)
    text += fmt::format("lost: {} on {}, silent for {:.0f} s\n", w.place, w.node, w.silent_s);
  // Where somebody shares with others, or is to.
  if (cluster.tenants.size() > 1 ||
      (!cluster.tenants.empty() && cluster.tenants.front().quota != Quota{}))
    text += "\n" + ShowTenants(cluster.tenants);
  for (const auto& w : cluster.workers) text += ShowCordons(w);
  text += ShowMissingParts(cluster.workers);
  return Printable(std::move(text));
}

std::string ShowCordons(const WorkerStatus& worker) {
  std::string text;
  for (const CordonStatus& cordon : worker.cordons)
    text += fmt::format(
        "{}{} gets no new work: {}{}\n", worker.place,
        cordon.device < 0 ? "" : fmt::format(":{}", cordon.device), cordon.why,
        cordon.by_hand
            ? ""
            : "; it is probed periodically, and `uncordon` returns it to service at once");
  return Printable(std::move(text));
}

std::string ShowJob(const JobStatus& job) {
  int64_t correct = 0, wrong = 0, machines = 0, open = 0;
  for (const auto& result : job.results) {
    if (result.empty())
      ++open;
    else if (IsInfrastructure(result[0].outcome))
      ++machines;
    else
      ++(IsCorrect(result[0].outcome) ? correct : wrong);
  }
  std::string text = fmt::format("job {}: {}{}\n", job.job.value(), job.state,
                                 job.problem.empty() ? "" : ": " + job.problem);
  if (!job.results.empty())
    text += fmt::format(
        "  {} candidates: {} correct, {} not correct, {} infrastructure failures, {} not "
        "evaluated\n",
        job.results.size(), correct, wrong, machines, open);
  Table failed({">attempt", "worker", "device", "candidate", "ended by"});
  for (const FailedAttempt& f : job.failed)
    failed.Add({std::to_string(f.attempt), f.worker, f.device,
                f.candidate < 0 ? "several" : std::to_string(f.candidate), f.why});
  if (!failed.empty()) text += "\nattempts that failed:\n" + failed.ToString();
  const bool ended = job.state == "finished" || job.state == "cancelled";
  if (ended && machines + open > 0)
    text += fmt::format("\nretry the candidates without a verdict: warpsmith retry {}\n",
                        job.job.value());
  return Printable(std::move(text));
}

std::string ShowBest(const BestTable& best) {
  Table table({"task", ">speed-up", ">interval", ">screened", ">candidate us", ">baseline us",
               "comparison", ">correct", ">evaluation", "device"});
  std::string notes;
  for (const auto& row : best.rows) {
    int64_t correct = 0;
    int64_t judged = 0;
    for (const auto& o : row.outcomes) {
      if (o.outcome == "correct") correct += o.count;
      if (o.outcome != "infrastructure") judged += o.count;
    }
    const std::string passed = fmt::format("{}/{}", correct, judged);
    const Correct* screened = TimedOf(row.evaluation);
    if (row.candidate.empty() || !screened) {
      table.Add({row.task.value(), "-", "", "", "", "", "", passed, "", ""});
      continue;
    }
    const Correct* confirmed = row.confirmation ? TimedOf(*row.confirmation) : nullptr;
    if (row.confirmation && !confirmed)
      notes += fmt::format("{}: not confirmed: {}\n", row.task.value(),
                           Describe(row.confirmation->outcome));
    if (!LibraryText(row.evaluation).empty())
      notes += fmt::format("{}: {}\n", row.task.value(), LibraryText(row.evaluation));
    const Correct& timed = *(confirmed ? confirmed : screened);
    const auto measurements = MeasurementsAgainst(timed, timed.measurements.front().baseline);
    const SpeedupRange range = RangeOver(timed, measurements.front().baseline);
    table.Add({row.task.value(), confirmed ? fmt::format("{:.3f}x", confirmed->speedup) : "-",
               confirmed ? fmt::format("{:.3f}-{:.3f}", range.low, range.high) : "",
               fmt::format("{:.3f}x", screened->speedup),
               fmt::format("{:.2f}", measurements.front().candidate_us),
               fmt::format("{:.2f}", measurements.front().baseline_us), Together(measurements),
               passed, row.number > 0 ? std::to_string(row.number) : "-",
               DeviceName((confirmed ? *row.confirmation : row.evaluation).device)});
  }
  return Printable(table.ToString() + notes);
}

std::string ShowFirstBest(BestTable best, size_t count) {
  const size_t tasks = best.rows.size();
  if (tasks <= count) return ShowBest(best);
  best.rows.resize(count);
  return fmt::format("{}These are {} of {} tasks; `warpsmith best {}` lists all.\n", ShowBest(best),
                     count, tasks, best.run.value());
}

std::string ShowLeaderboard(const Leaderboard& leaderboard, bool whole) {
  Table table(
      {"task", ">rank", ">speed-up", ">interval", "by", "confirmed", "", "device", "toolkit"});
  std::set<std::string> seen;
  for (const Board& board : leaderboard.boards) {
    const std::string device = DeviceName({.kind = board.kind, .name = board.device});
    const std::string& task = board.task.id.value();
    const bool newest = seen.insert(task + "\n" + device + "\n" + board.toolkit).second;
    for (const RankedKernel& s : board.kernels) {
      if (s.rank > 1 && !whole) break;
      table.Add({task + (newest ? "" : " (an earlier definition)"), std::to_string(s.rank),
                 fmt::format("{:.3f}x", s.speedup),
                 fmt::format("{:.3f}-{:.3f}", s.speedup_low, s.speedup_high), AuthorOf(s),
                 fmt::format("{:%Y-%m-%d}", fmt::gmtime(s.confirmed_at_ms / 1000)),
                 s.record ? "record" : "", device, board.toolkit});
    }
  }
  std::string text = table.empty()
                         ? "no kernel was confirmed yet: a run confirms its best kernels when it "
                           "ends, and `eval --depth confirm --coordinator` confirms any other\n"
                         : table.ToString();
  if (leaderboard.left_out > 0)
    text += fmt::format("and {} older boards: name a task to see its own\n", leaderboard.left_out);
  return Printable(std::move(text));
}

std::string ShowNotes(const Evaluation& evaluation) {
  std::string text;
  for (const std::string& note : {SizesNote(evaluation), SkippedChecksNote(evaluation.device),
                                  NanNote(evaluation.outcome), ResizedNote(evaluation.outcome)})
    if (!note.empty()) text += fmt::format("note: {}\n", note);
  return text;
}

}  // namespace warpsmith
